/*
 * A forced removal (src/core/admin/forced_removal.h), for one version of the membership log.
 *
 * Three nodes are modelled. The lost majority is one more bit in every exclusion: it has chosen another entry, and can
 * deliver it at any time. Operators may also name any of the three as lost, at several nodes at once. Announcements are
 * kept for ever, so they can arrive late, twice or never.
 */

#define MAJORITY 8
#define OTHER_ENTRY 16
#define HAS(set, i) (((set) >> (i)) & 1)

byte excluded[3];
byte stored[3];
byte announced[3];      /* bit s: the node has announced the exclusion MAJORITY | s */
byte entry[3];          /* 0, OTHER_ENTRY, or the set that the entry declares dead */

#define AGREES(i, j) (HAS(excluded[i], j) || HAS(announced[j], excluded[i] & 7))
#define SAFE(i, j) (!entry[i] || !entry[j] || entry[i] == entry[j] || HAS(entry[i], j) || HAS(entry[j], i))
#define APPEND(value) entry[i] = value; assert(SAFE(0, 1) && SAFE(0, 2) && SAFE(1, 2))

#ifdef MUTANT_ANNOUNCES_UNSTORED
#define PREPARED excluded[i]
#else
#define PREPARED (excluded[i] && stored[i] == excluded[i])
#endif

#ifdef MUTANT_HEARS_EXCLUDED
#define HEARS(j) true
#else
#define HEARS(j) (!HAS(excluded[i], j))
#endif

#ifdef MUTANT_APPENDS_ALONE
#define ALL_AGREE AGREES(i, i)
#else
#define ALL_AGREE (AGREES(i, 0) && AGREES(i, 1) && AGREES(i, 2))
#endif

/* An exclusion grows because of an operator or an announcement. Allowing any growth covers both. */
#define PEER(j) \
    :: d_step { !entry[i] && i != j -> excluded[i] = excluded[i] | MAJORITY | (1 << j) } \
    :: d_step { !entry[i] && entry[j] && HEARS(j) -> APPEND(entry[j]) }

active [3] proctype node() {
    byte i = _pid;
end:
    do
    PEER(0)
    PEER(1)
    PEER(2)
    :: d_step { !entry[i] -> excluded[i] = excluded[i] | MAJORITY }
    :: d_step { !entry[i] -> stored[i] = excluded[i] }
    :: d_step { !entry[i] -> excluded[i] = stored[i] } /* a crash */
    :: d_step { !entry[i] && PREPARED -> announced[i] = announced[i] | (1 << (excluded[i] & 7)) }
    :: d_step { !entry[i] && PREPARED && ALL_AGREE -> APPEND(excluded[i]) }
    :: d_step { !entry[i] && HEARS(3) -> APPEND(OTHER_ENTRY) }
    od
}
