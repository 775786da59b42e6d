// The last ten minutes, which only the browser keeps. A node reports running totals, so each interval between two polls
// stores their difference. An interval is an outage if the node did not answer, restarted or had no quorum.

/**
 * @typedef {{calls: number, failed: number, buckets: number[]}} Count
 * @typedef {{node: {uptime_ms: number}, commands: (Count & {name: string})[]}} State
 * @typedef {{at: number, state: State | null, isServing: boolean}} Poll
 * @typedef {{from: number, to: number, isOutage: boolean, commands: Map<string, Count>}} Interval
 * @typedef {{calls: number, failed: number, seconds: number, isOutage: boolean,
 *            percentile: (part: number) => number | null}} Span
 */

export const HISTORY_MS = 10 * 60 * 1000;

/**
 * @param {Count} to
 * @param {Count} count
 */
function add(to, count) {
    to.calls += count.calls;
    to.failed += count.failed;
    count.buckets.forEach((calls, bucket) => {
        to.buckets[bucket] = (to.buckets[bucket] ?? 0) + calls;
    });
}

/**
 * In microseconds: bucket i has what took up to 2^i, and within it calls are taken to lie evenly.
 * @param {number[]} buckets
 * @param {number} part 0.99 for the 99th percentile
 * @returns {number | null} null when there were no calls
 */
export function percentile(buckets, part) {
    const calls = buckets.reduce((sum, count) => sum + count, 0);
    let wanted = calls * part;
    for (const [bucket, count] of buckets.entries()) {
        if (count > 0 && wanted <= count) {
            const low = bucket === 0 ? 0 : 2 ** (bucket - 1);
            return low + (2 ** bucket - low) * wanted / count;
        }
        wanted -= count;
    }
    return null;
}

/**
 * @param {State} before
 * @param {State} after
 * @returns {Map<string, Count>}
 */
function commandsBetween(before, after) {
    const totals = new Map(before.commands.map((command) => [command.name, command]));
    return new Map(after.commands.map((command) => {
        const total = totals.get(command.name);
        const isNewOrReset = total === undefined || total.calls > command.calls;
        return [command.name, isNewOrReset ? command : {
            calls: command.calls - total.calls,
            failed: Math.max(0, command.failed - total.failed),
            buckets: command.buckets.map((calls, bucket) => Math.max(0, calls - total.buckets[bucket])),
        }];
    }));
}

/**
 * @param {Interval[]} intervals
 * @param {string | null} name one command, or null for all
 * @returns {Span}
 */
function spanOf(intervals, name) {
    /** @type {Count} */
    const sum = {calls: 0, failed: 0, buckets: []};
    for (const {commands} of intervals) {
        for (const count of name === null ? commands.values() : [commands.get(name)]) {
            if (count !== undefined) {
                add(sum, count);
            }
        }
    }
    return {
        calls: sum.calls,
        failed: sum.failed,
        seconds: intervals.reduce((ms, {from, to}) => ms + to - from, 0) / 1000,
        isOutage: intervals.some(({isOutage}) => isOutage),
        percentile: (part) => percentile(sum.buckets, part),
    };
}

/**
 * The requests of both APIs. A command that was rejected counts as a request, and a failed condition is no error.
 * @param {import('./judge.js').State} state
 * @returns {State}
 */
export function allRequests({node, commands, table_requests: tableRequests = []}) {
    return {node, commands: [
        ...commands.map((command) => ({...command, calls: command.calls + command.rejected})),
        ...tableRequests.map((row) => ({...row, name: `${row.table} ${row.operation}`, failed: row.failed - row.failed_conditions})),
    ]};
}

export class History {
    constructor() {
        /** @type {Interval[]} */
        this.intervals = [];
        /** @type {Poll | null} */
        this.last = null;
        /** @type {string[]} the commands that the node has last reported */
        this.names = [];
    }

    /**
     * @param {State | null} state null if the node gave no metrics
     * @param {number} now
     * @param {boolean} isServing
     */
    add(state, now, isServing = true) {
        const {last} = this;
        this.last = {at: now, state, isServing};
        this.names = state?.commands.map(({name}) => name) ?? this.names;
        if (last === null || now <= last.at) {
            return;
        }
        const before = last.state;
        const hasRunThrough = before !== null && state !== null && state.node.uptime_ms >= before.node.uptime_ms;
        this.intervals.push({
            from: Math.max(last.at, now - HISTORY_MS),
            to: now,
            isOutage: !(hasRunThrough && isServing && last.isServing),
            commands: hasRunThrough && now - last.at <= HISTORY_MS ? commandsBetween(before, state) : new Map(),
        });
        this.intervals = this.intervals.filter(({to}) => to > now - HISTORY_MS);
    }

    /** @returns {number} how far it reaches back, in ms */
    length() {
        return this.intervals.reduce((ms, {from, to}) => ms + to - from, 0);
    }

    /**
     * @param {string | null} name one command, or null for all
     * @param {number} ms how far to look back
     * @returns {Span}
     */
    span(name, ms) {
        const since = (this.last?.at ?? 0) - ms;
        return spanOf(this.intervals.filter(({to}) => to > since), name);
    }

    /**
     * Divides the history for a chart, oldest first. An outage has pieces of its own, so no average hides it.
     * @param {number} count the number of pieces to aim for
     * @returns {Span[]}
     */
    pieces(count) {
        const pieceMs = this.length() / count;
        /** @type {Interval[][]} */
        const groups = [];
        for (const interval of this.intervals) {
            const group = groups[groups.length - 1];
            if (group?.[0].isOutage === interval.isOutage && interval.from - group[0].from < pieceMs) {
                group.push(interval);
            } else {
                groups.push([interval]);
            }
        }
        return groups.map((group) => spanOf(group, null));
    }
}
