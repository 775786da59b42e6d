#include "links/speed.h"

#include "base/numbers.h"
#include "links/impairment.h"
#include "links/lane.h"
#include "links/progress.h"
#include "shared/shard_state.h"

enum {
    SATURATED_PERCENT = 90,
    BACKLOG_PERIOD_MS = 3000,
    DISK_PERIOD_MS = 1000,
    CAPACITY_PERIOD_MS = 30000,
    DISK_WAIT_MS_MIN = 10, /* a shorter wait changes no verdict, and is not worth a report */
    SLOW_FSYNC_MS_MIN = 50,
    SLOW_FSYNCS_PER_DEADLINE = 20,
    BACKLOGS_PER_DEADLINE = 4,
    IDLE_PERCENT = 2,
};

static struct speed *speed_of(const struct shard *shard) {
    return &shard->impairment->speed;
}

void speed_init(struct shard *shard) {
    speed_of(shard)->peers = ARENA_ZEROED(&shard->permanent, struct speed_report, shard_member_capacity(shard));
}

void speed_set_meter(struct shard *shard, struct speed_meter meter) {
    speed_of(shard)->meter = meter;
}

/* ---- measuring ---- */

static uint32_t clamped(uint64_t value) {
    return (uint32_t)min_u64(value, UINT32_MAX);
}

static uint64_t excess(uint64_t value, uint64_t base) {
    return value > base ? value - base : 0;
}

static uint32_t peak_with(struct recent_peak *peak, uint64_t value, struct instant now, uint64_t period_ms) {
    const uint64_t period = now.ns / (period_ms * NS_PER_MS);
    if (period != peak->period) {
        *peak = (struct recent_peak){.period = period, .previous = period == peak->period + 1 ? peak->present : 0};
    }
    peak->present = clamped(max_u64(peak->present, value));
    return clamped(max_u64(peak->present, peak->previous));
}

static uint32_t busy_percent(struct busy_reading from, struct busy_reading to) {
    return clamped(excess(to.busy_ns, from.busy_ns) * 100 / max_u64(to.at.ns - from.at.ns, 1));
}

/* A thread that waits for events has read all its messages, so no message waits longer than the thread stays busy. */
static void measure_backlog(struct speed *speed, struct busy_reading reading) {
    speed->tick_busy_ns = excess(reading.busy_ns, speed->tick.busy_ns);
    const uint64_t longest_ns = speed->unbroken_ns + speed->tick_busy_ns;
    const uint64_t longest_ms = longest_ns / NS_PER_MS;
    speed->unbroken_ns = busy_percent(speed->tick, reading) >= SATURATED_PERCENT ? longest_ns : speed->tick_busy_ns;
    speed->tick = reading;
    speed->own.backlog_ms =
        peak_with(&speed->backlog_ms, longest_ms < HEARTBEAT_MS ? 0 : longest_ms, reading.at, BACKLOG_PERIOD_MS);
}

/* Even an idle shard stores its clock's bound every few seconds. */
static uint64_t disk_silence_ns(const struct shard *shard) {
    const uint64_t now_ns = shard_now(shard).ns;
    return max_u64(shard->progress->answers_owed > 0 ? now_ns - shard->progress->moved.ns : 0,
                   shard->bound_pending ? now_ns - shard->bound_wanted_at.ns : 0);
}

/* `busy_ns` is not the disk's fault: a long turn submits its writes late, and sees their completions late. */
static void measure_disk(const struct shard *shard, struct speed *speed, uint64_t busy_ns) {
    const uint32_t fsync_ms = clamped(speed->meter.fsync_ns(speed->meter.self) / NS_PER_MS);
    speed->disk_stall_ms = excess(disk_silence_ns(shard), busy_ns) / NS_PER_MS;
    speed->window_fsync_ms = clamped(min_u64(speed->window_fsync_ms, fsync_ms));
    const uint64_t wait_ms = max_u64(fsync_ms, speed->disk_stall_ms);
    speed->own.disk_wait_ms =
        peak_with(&speed->disk_wait_ms, wait_ms < DISK_WAIT_MS_MIN ? 0 : wait_ms, shard_now(shard), DISK_PERIOD_MS);
}

/* Throttling, steal time, other programs and swapping all keep a thread busy for longer than its CPU time. Returns the
 * units that the process now computes in a second. */
static uint32_t measure_cpu(struct speed *speed) {
    const struct cpu_times before = speed->cpu_times;
    const struct cpu_times times = speed->meter.cpu_times(speed->meter.self);
    ENSURE(times.unit_ns > 0);
    const uint64_t cpu_ns = max_u64(excess(times.thread_ns, before.thread_ns), 1);
    const uint64_t runnable_ns = before.runnable_ns != 0 ? excess(times.runnable_ns, before.runnable_ns) : 0;
    const uint64_t took_ns = max_u64(excess(speed->tick.busy_ns, speed->cpu_reading.busy_ns), cpu_ns + runnable_ns);
    const uint64_t elapsed_ms = (speed->tick.at.ns - speed->cpu_reading.at.ns) / NS_PER_MS;
    const uint32_t rate = clamped(excess(times.process_ns, before.process_ns) / times.unit_ns * 1000 / elapsed_ms);
    speed->cpu_times = times;
    speed->cpu_reading = speed->tick;
    speed->own.unit_cpu_ns = clamped(times.unit_ns);
    speed->own.unit_ns = clamped(took_ns * 100 / cpu_ns * times.unit_ns / 100);
    speed->own.units_per_s = peak_with(&speed->units_per_s, rate, speed->tick.at, CAPACITY_PERIOD_MS);
    return rate;
}

/* ---- comparing ---- */

static bool is_comparable(const struct shard *shard, const struct peer *peer) {
    return ring_is_local(shard->ring, peer->member) && peer_is_heard(shard, peer);
}

static uint32_t slow_fsync_ms(const struct shard *shard) {
    return clamped(max_u64(SLOW_FSYNC_MS_MIN, shard->options.deadline_ms / SLOW_FSYNCS_PER_DEADLINE));
}

/* The result is valid until the step ends. */
static struct speed_comparison compare_with_peers(struct shard *shard) {
    const size_t members = ring_member_count(shard->ring);
    struct speed_report *reports = ARENA_ZEROED(&shard->scratch, struct speed_report, members);
    size_t count = 0;
    for (size_t i = 0; i < members; i++) {
        if (is_comparable(shard, &shard->peers[i])) {
            reports[count++] = speed_of(shard)->peers[i];
        }
    }
    return (struct speed_comparison){
        .own = speed_of(shard)->own, .fsync_ms_min = slow_fsync_ms(shard), .peers = reports, .peer_count = count};
}

/* An idle disk's last fsync is seconds old. Before a peer yields, this node must find out if its own disk is better. */
static bool peer_suspects_its_disk(const struct shard *shard, const struct speed_comparison *comparison) {
    const uint64_t limit_ms = max_u64(comparison->fsync_ms_min, (uint64_t)comparison->own.fsync_ms * SPEED_FACTOR);
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (speed_fsync_ms(shard, peer->member) >= limit_ms && is_comparable(shard, peer) &&
            !peer_is_impaired(shard, peer->member)) {
            return true;
        }
    }
    return false;
}

static void end_window(struct shard *shard, struct speed *speed, bool may_become_slow) {
    const uint32_t percent = busy_percent(speed->window, speed->tick);
    speed->window = speed->tick;
    speed->own.fsync_ms = speed->window_fsync_ms;
    speed->window_fsync_ms = UINT32_MAX;
    speed->own.unit_cpu_ns = speed->own.unit_ns = speed->own.units_per_s = 0;
    const uint32_t units_per_s = percent >= IDLE_PERCENT ? measure_cpu(speed) : 0;

    struct speed_comparison comparison = compare_with_peers(shard);
    comparison.own.units_per_s = units_per_s;
    /* The tests that allow extra silence run on machines that starve nodes at random. */
    comparison.busy_percent = shard->options.extra_silence_ms == 0 ? percent : 0;
    const enum slowness present = speed->slowness.verdict;
    const enum slowness window =
        may_become_slow || present != SLOWNESS_NONE ? speed_judge(&comparison, present) : SLOWNESS_NONE;
    lasting_slowness_observe(&speed->slowness, window, shard_now(shard));
    speed->probes_disk = window == SLOWNESS_DISK || peer_suspects_its_disk(shard, &comparison);
}

uint64_t speed_backlog_ms(const struct shard *shard, struct member_index member) {
    return (uint64_t)speed_of(shard)->own.backlog_ms + speed_of(shard)->peers[member.value].backlog_ms;
}

bool speed_is_saturated(const struct shard *shard) {
    uint64_t backlog_ms = speed_of(shard)->own.backlog_ms;
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (is_comparable(shard, peer) && !peer_is_impaired(shard, peer->member)) {
            backlog_ms = max_u64(backlog_ms, speed_of(shard)->peers[peer->member.value].backlog_ms);
        }
    }
    return backlog_ms > shard->options.deadline_ms / BACKLOGS_PER_DEADLINE && !peer_is_impaired(shard, shard->self);
}

uint64_t speed_busy_ms(const struct shard *shard) {
    return speed_of(shard)->unbroken_ns / NS_PER_MS;
}

bool speed_excuses_delay(const struct shard *shard, struct instant began, uint64_t deadline_ms) {
    const uint64_t limit_ms = deadline_ms + (SATURATED_DEADLINES - 1) * (uint64_t)shard->options.deadline_ms;
    return !shard_has_elapsed(shard, began, limit_ms) && speed_is_saturated(shard);
}

bool speed_suspects_disk_of_peer(const struct shard *shard) {
    const uint64_t limit_ms = max_u64(slow_fsync_ms(shard), (uint64_t)speed_of(shard)->own.disk_wait_ms * SPEED_FACTOR);
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (speed_of(shard)->peers[peer->member.value].disk_wait_ms >= limit_ms && is_comparable(shard, peer)) {
            return true;
        }
    }
    return false;
}

uint64_t speed_own_fsync_ms(const struct shard *shard) {
    return speed_of(shard)->own.fsync_ms;
}

uint64_t speed_fsync_ms(const struct shard *shard, struct member_index member) {
    return speed_of(shard)->peers[member.value].fsync_ms;
}

uint64_t speed_peers_disk_wait_ms(struct shard *shard) {
    const struct speed_comparison comparison = compare_with_peers(shard);
    return speed_common_disk_wait_ms(comparison.peers, comparison.peer_count);
}

/* ---- reports ---- */

static bool differ(uint32_t a, uint32_t b) {
    enum { CHANGE_DIVISOR = 8 };
    return max_u64(a, b) - min_u64(a, b) > 1 + min_u64(a, b) / CHANGE_DIVISOR;
}

static bool reports_differ(const struct speed_report *a, const struct speed_report *b) {
    return differ(a->backlog_ms, b->backlog_ms) || differ(a->fsync_ms, b->fsync_ms) ||
           differ(a->disk_wait_ms, b->disk_wait_ms) || differ(a->unit_cpu_ns, b->unit_cpu_ns) ||
           differ(a->unit_ns, b->unit_ns) || differ(a->units_per_s, b->units_per_s);
}

static void send_report(struct shard *shard, struct link *link) {
    if (ring_is_local(shard->ring, link->lane->peer->member)) {
        link_wake(shard, link);
        message_encode_speed(&link->output, &speed_of(shard)->sent);
    }
}

/* A shard compares itself with one shard of each peer. */
static void keep_report(struct shard *shard, const struct lane *lane, struct speed_report report) {
    if (lane->peer_shard == peer_shard_of(shard, lane->peer->member, lanes_path(shard))) {
        speed_of(shard)->peers[lane->peer->member.value] = report;
    }
}

void speed_greet(struct shard *shard, struct link *link) {
    const struct speed_report none = {0};
    keep_report(shard, link->lane, none);
    if (reports_differ(&speed_of(shard)->sent, &none)) {
        send_report(shard, link);
    }
}

void speed_receive(struct shard *shard, const struct source *source, struct view body) {
    if (source->lane != NULL) {
        keep_report(shard, source->lane, message_decode_speed(body));
    }
}

void speed_tick(struct shard *shard, bool may_become_slow) {
    struct speed *speed = speed_of(shard);
    if (speed->meter.busy_ns == NULL) {
        return;
    }
    const struct busy_reading reading = {shard_now(shard), speed->meter.busy_ns(speed->meter.self)};
    if (speed->tick.at.ns == 0) {
        speed->tick = speed->window = speed->cpu_reading = reading;
        speed->cpu_times = speed->meter.cpu_times(speed->meter.self);
    }
    const uint64_t earlier_busy_ns = speed->tick_busy_ns;
    measure_backlog(speed, reading);
    measure_disk(shard, speed, earlier_busy_ns + speed->tick_busy_ns);
    if (shard_has_elapsed(shard, speed->window.at, SPEED_WINDOW_MS)) {
        end_window(shard, speed, may_become_slow);
    }
    if (reports_differ(&speed->own, &speed->sent)) {
        speed->sent = speed->own;
        LIST_FOR_EACH (struct lane, lane, all, &shard->lanes) {
            if (!lane->is_bulk && lane->link != NULL && lane->link->state == LINK_UP) {
                send_report(shard, lane->link);
            }
        }
    }
}
