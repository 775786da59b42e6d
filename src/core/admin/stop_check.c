#include "admin/stop_check.h"

#include "admin/ailments.h"
#include "base/numbers.h"
#include "links/addresses.h"
#include "shared/shard_state.h"
#include "wire/resp/text.h"

/* Each duty is the set of the ailments that prevent it. */
enum duty {
    DUTY_READS = AILMENT_UNREACHABLE | AILMENT_STORAGE_FAILED | AILMENT_CATCHING_UP,
    DUTY_WRITES = AILMENT_UNREACHABLE | AILMENT_STORAGE_FAILED | AILMENT_DISK_FULL | AILMENT_MEMORY_FULL,
    DUTY_NO_FAULTS = DUTY_READS | DUTY_WRITES | AILMENT_IMPAIRED,
};

struct check {
    const struct keyspace_table *keyspaces;
    struct member_index self;
    const uint8_t *ailments;
    struct stop_verdict verdict;
};

struct replicas {
    const struct member_index *members;
    uint32_t count;
};

/* Fallback nodes do not count, because they cannot answer a read of an older key. */
static uint64_t largest_quorum(const struct keyspace_table *table, uint32_t replicas) {
    uint64_t quorum = 0;
    for (const struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        const uint64_t configured = max_u64(keyspace->read_quorum, keyspace->write_quorum);
        quorum = max_u64(quorum, keyspace_is_linearizable(keyspace) ? replicas / 2 + 1 : configured);
    }
    return quorum;
}

/* If the replicas need this node for the duty, names one of them in the verdict. */
static bool is_needed(struct check *check, struct replicas replicas, enum duty duty) {
    const struct member_index *unfit = NULL;
    bool performs = false;
    uint32_t others = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        const uint8_t obstacles = (uint8_t)(check->ailments[replicas.members[i].value] & duty);
        if (member_index_equal(replicas.members[i], check->self)) {
            /* A node that is catching up may well be in sync for this partition. */
            performs = (obstacles & ~AILMENT_CATCHING_UP) == 0;
        } else if (obstacles != 0) {
            unfit = &replicas.members[i];
        } else {
            others++;
        }
    }
    if (!performs || unfit == NULL || others >= largest_quorum(check->keyspaces, replicas.count)) {
        return false;
    }
    check->verdict.member = *unfit;
    check->verdict.ailments = (uint8_t)(check->ailments[unfit->value] & duty);
    return true;
}

struct stop_verdict stop_check_judge(const struct ring *ring, const struct keyspace_table *keyspaces,
                                     struct member_index self, const uint8_t *ailments) {
    const uint32_t count = ring_replica_count(ring);
    struct check check = {keyspaces, self, ailments, {.needs_all_replicas = largest_quorum(keyspaces, count) >= count}};
    bool has_ailments = false; /* the server asks in every tick, so a healthy cluster skips the partitions */
    for (size_t nth = 0; nth < ring_present_count(ring); nth++) {
        has_ailments |= ailments[ring_nth_by_id(ring, nth).value] != 0;
    }
    for (uint32_t index = 0; has_ailments && index < ring_partition_count(ring); index++) {
        const struct partition partition = {(uint16_t)index};
        const struct replicas current = {ring_preference(ring, partition), count};
        struct replicas moving; /* during a move, writes need a quorum of the other placement too */
        moving.members = ring_other_owners(ring, partition, &moving.count);
        if (is_needed(&check, current, DUTY_READS) || is_needed(&check, current, DUTY_WRITES) ||
            is_needed(&check, current, DUTY_NO_FAULTS) || is_needed(&check, moving, DUTY_WRITES)) {
            check.verdict.partitions++;
        }
    }
    ENSURE(check.verdict.partitions == 0 || !member_index_equal(check.verdict.member, self));
    return check.verdict;
}

struct stop_verdict stop_check(const struct shard *shard) {
    uint8_t ailments[LIMIT_MEMBERS] = {0};
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        ailments[member.value] = ailments_of(shard, member);
    }
    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): a verdict has no pointer */
    return stop_check_judge(shard->ring, shard->options.keyspaces, shard->self, ailments);
}

void stop_check_explain(const struct shard *shard, struct stop_verdict verdict, struct buffer *text) {
    if (verdict.partitions > 0) {
        buffer_append_view(text, view_of_string(addresses_client(shard, verdict.member)));
        buffer_append_byte(text, ' ');
        buffer_append_view(text, view_of_string(ailments_text(verdict.ailments)));
        buffer_append_view(text, VIEW(", and "));
        text_append_number(text, verdict.partitions);
        buffer_append_view(text, VIEW(" of "));
        text_append_number(text, ring_partition_count(shard->ring));
        buffer_append_view(text, VIEW(" partitions would have no working quorum"));
    } else if (verdict.needs_all_replicas) {
        buffer_append_view(text,
                           VIEW("a keyspace's quorum needs every replica, so its requests can fail during any stop"));
    }
}
