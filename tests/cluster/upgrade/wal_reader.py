"""Reads the WAL segments of a node that is paused or has ended (docs/internals/storage.md#formats), so that
write_old_data.py can tell which commits a kill would interrupt. It verifies no checksums, and reads no tables."""

import collections
import io
import pathlib
import struct

HEAD_BYTES = FRAME_BYTES = 32
PLACE_BYTES = 10
SEAL_BYTES = 9
PATCH_LINK_BYTES = 7
OBJECTS, HINTS, METADATA = range(3)
DELETION, PATCH = 0x80, 0x40
TREE_NODE, REDO_PIECE, VOTE_RECORD = 1, 2, 3  # the top two bits of a key's partition
WRITE, PREPARED, COMMIT_RECORD = 1, 2, 3  # the kinds of intents
LOG_FORMAT = 3  # of a vote record. Lower ones have intent lists
LOG_WRITE, LOG_PREPARE, LOG_COMMIT, LOG_ABORT = 1, 2, 3, 4
ITEM_HORIZON, ITEM_RECEIPT, ITEM_ENTRY = 1, 2, 3
TERM_BYTES_AFTER_COUNTER = 24

Intent = collections.namedtuple("Intent", "kind transaction keys")
RedoPiece = collections.namedtuple("RedoPiece", "id count has_condition keys")


class Reader(io.BytesIO):
    def has_more(self):
        return self.tell() < len(self.getbuffer())

    def byte(self):
        return self.read(1)[0]

    def varint(self):
        value = shift = 0
        while (byte := self.byte()) & 0x80:
            value |= (byte & 0x7f) << shift
            shift += 7
        return value | byte << shift

    def sized(self):
        return self.read(self.varint())

    def term(self):
        return self.varint(), self.read(TERM_BYTES_AFTER_COUNTER)

    def attempt_id(self):
        return self.read(8), self.varint()

    def all_sized(self):
        parts = []
        while self.has_more():
            parts.append(self.sized())
        return parts


def entries_of(segment):
    """Yields the tag, key and value of each entry, up to the zeros or the unfinished frame at the end."""
    at = HEAD_BYTES
    while len(header := segment[at:at + FRAME_BYTES]) == FRAME_BYTES and any(header):
        (length,) = struct.unpack_from("<I", header, 8)
        at += FRAME_BYTES + length
        if at > len(segment):
            return
        body = Reader(segment[at - length:at])
        while body.has_more():
            tag, key = body.byte(), body.sized()
            yield tag, key, None if tag & DELETION else body.sized()


def patched(base, patch):
    steps, parts = Reader(patch[SEAL_BYTES + PATCH_LINK_BYTES:]), []
    while steps.has_more():
        parts.append(steps.sized())
        offset = steps.varint()
        parts.append(base[offset:offset + steps.varint()])
    return b"".join(parts)


def redo_piece(record):
    reader = Reader(record)
    assert reader.byte() == 1
    identity, _, count = reader.read(16), reader.varint(), reader.varint()
    reader.varint(), reader.read(10)  # the epoch, time, quorum and durability
    if has_condition := bool(reader.byte()):
        reader.sized(), reader.read(8), reader.varint()
    keys = []
    while reader.has_more():
        keys.append(reader.sized())
        reader.read(8), reader.sized()
    return RedoPiece(identity, count, has_condition, keys)


def intents_of(vote_record):
    reader = Reader(vote_record)
    reader.byte(), reader.term(), reader.term(), reader.varint(), reader.varint(), reader.read(8), reader.varint()
    for body in map(Reader, Reader(reader.sized()).all_sized()):
        flags, _ = body.byte(), body.varint()
        kind = flags & 0x3f
        transaction = (body.read(2), body.varint(), body.read(8)) if kind in (PREPARED, COMMIT_RECORD) else None
        if kind == COMMIT_RECORD:
            body.sized()
        if flags & 0x40:  # receipts
            body.sized()
        yield Intent(kind, transaction, body.all_sized()[::2])


def apply_change(intents, change):
    body, transaction = Reader(change), None
    kind = body.byte() & 0x7f
    if kind in (LOG_PREPARE, LOG_COMMIT, LOG_ABORT):
        transaction = body.attempt_id()
    if kind == LOG_PREPARE:
        body.varint(), body.sized()
    if kind in (LOG_WRITE, LOG_PREPARE):
        body.varint(), body.read(8), body.sized()
        intents.append(Intent(PREPARED if transaction else WRITE, transaction, body.all_sized()[::2]))
    elif transaction:
        decided = [each for each in intents if each.kind == PREPARED and each.transaction == transaction]
        intents[:] = [each for each in intents if each not in decided]
        if kind == LOG_COMMIT:
            intents += [Intent(COMMIT_RECORD, transaction, []), *(Intent(WRITE, None, each.keys) for each in decided)]


def intents_of_log(vote_record, later_sections):
    """Describes a log as an intent list, in which the outcome of a commit is a commit record."""
    reader, intents = Reader(vote_record), []
    _, generation, _, image = reader.byte(), reader.read(8), reader.term(), Reader(reader.sized())
    image.term(), image.varint(), image.varint(), image.read(8), image.varint()
    for _ in range(image.byte()):  # rewinds
        image.varint(), image.read(8)
    while image.has_more():
        if (kind := image.byte()) == ITEM_HORIZON:
            image.attempt_id(), image.varint()
        elif kind == ITEM_RECEIPT:
            transaction, _, pin = image.attempt_id(), image.sized(), image.sized()
            intents += [Intent(COMMIT_RECORD, transaction, [])] if pin else []
        else:
            image.varint(), apply_change(intents, image.sized())
            if kind == ITEM_ENTRY:
                intents[-1] = Intent(WRITE, None, intents[-1].keys)
    for section in map(Reader, reader.all_sized() + later_sections):
        if section.read(8) == generation:
            section.varint()
            for change in section.all_sized():
                apply_change(intents, change)
    return intents


def sections_by_partition(log_records):
    """The keys of the log records end with their slots."""
    sections = collections.defaultdict(list)
    for key in sorted(log_records, key=lambda key: int.from_bytes(key[-4:], "little")):
        reader = Reader(log_records[key][1:])
        while reader.has_more():
            partition = reader.read(2)
            sections[partition].append(reader.sized())
    return sections


class Wal:
    """What the node has logged and not deleted since: `keys` and `hints` by name, `redo_pieces`, `intents`, and
    the `vote_formats` of its vote records."""

    def __init__(self, node):
        records = {}
        for path in sorted(pathlib.Path(node.folder, "db").glob("*.journal")):
            for tag, key, value in entries_of(path.read_bytes()):
                place = tag & ~(DELETION | PATCH), key
                if value is None:
                    records.pop(place, None)
                else:
                    records[place] = patched(records[place], value) if tag & PATCH else value[SEAL_BYTES:]
        self.keys, self.hints, self.redo_pieces, self.intents = set(), set(), [], []
        votes, log_records = {}, {}
        for (family, key), record in records.items():
            if family == METADATA:
                continue
            kind = key[0] >> 6
            if kind == REDO_PIECE:
                self.redo_pieces.append(redo_piece(record))
            elif kind == VOTE_RECORD:
                (votes if key[PLACE_BYTES:].startswith(b"vote") else log_records)[key] = record
            elif kind != TREE_NODE:
                (self.keys if family == OBJECTS else self.hints).add(key[PLACE_BYTES:])
        sections = sections_by_partition(log_records)
        self.vote_formats = {record[0] for record in votes.values()}
        for key, record in votes.items():
            is_log = record[0] == LOG_FORMAT
            self.intents += intents_of_log(record, sections[key[-2:]]) if is_log else intents_of(record)
