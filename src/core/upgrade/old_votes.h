/* Reads vote records of formats 1 and 2, which have an *intent list* in place of a log:
 *
 *     record      = u8 format, term (the promise), list
 *     list        = term, varint round, varint time, u64 latest timestamp, varint oldest epoch, sized (sized intent)*,
 *                   [u8 count of rewinds, (varint old time, u64 timestamp)*]      if the top bit of the time is set
 *     intent      = u8 kind, varint epoch, [transaction], [sized u16* participants], [sized receipts],
 *                   (sized key, sized delta)*
 *     transaction = u16 primary partition, varint lock, u64 timestamp of that lock
 *
 * A write becomes an entry, and a prepared intent a prepared entry whose first partition is the primary. A commit
 * record becomes that partition's pinned receipt, and so decides the prepared entries. A primary without one has no
 * entry either, so they are aborted. Receipts are left out, because their origins have ended. */
#ifndef GRAMME_CORE_UPGRADE_OLD_VOTES_H
#define GRAMME_CORE_UPGRADE_OLD_VOTES_H

#include "base/arena.h"
#include "base/view.h"

/* Replaces a valid record of those formats with one of the present format, in the arena. Otherwise it returns false. */
bool old_vote_record_convert(struct view *record, struct arena *arena);

#endif
