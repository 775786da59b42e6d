// Turns the node's findings into the page's headline. The node decides what is wrong (core/admin/findings.h); this file
// adds only what the node cannot report, namely that it does not answer.

import {findCause} from './causes.js';

/**
 * What /state.json tells (server/monitor/state.h). While the node reads its data there is `node` alone.
 * @typedef {{id: string, address: string, version: string, uptime_ms: number, phase: string, silent_shards: number}} Node
 * @typedef {{id: string, client: string, zone: string, weight: number, state: string, reachable: boolean,
 *            replicas: number, former: number, troubles: string[], 'to-fill': number, 'first-owned': number,
 *            version: string, 'disk-percent': number, 'copied-bytes': number, 'relayed-by': string,
 *            region?: string}} Member
 * @typedef {{name: string, severity: string, member: string, peer: string, text: string}} Finding
 * @typedef {{name: string, state: string, replicas: number, members: number, reachable: number}} Region
 * @typedef {{from: string, to: string, 'round-trip-us': number | null, 'lag-ms': number | null,
 *            'backlog-bytes': number | null, 'bytes-per-second': number | null}} RegionLink null: unknown
 * @typedef {{phase: string, settled: boolean, partitions: number, replicas: number, self: string, members: Member[],
 *            findings: Finding[], 'waits-for'?: string, region?: string, regions?: Region[],
 *            'region-links'?: RegionLink[], 'partitions-left'?: number, 'copy-ms-left'?: number}} Cluster
 * @typedef {{id: string, verdict: string, since_ms: number, heard_ms?: number, protocol: number}} Verdict
 * @typedef {{name: string, calls: number, failed: number, rejected: number, buckets: number[]}} Command `failed` includes
 *     `rejected`, and `calls` does not
 * @typedef {{table: string, operation: string, calls: number, failed: number, failed_conditions: number,
 *            buckets: number[]}} TableRequests
 * @typedef {{table: string, from: string, to: string, state: string, lag_ms: number, conflicts: number}} TableReplica
 * @typedef {{prefix: string, read: number, write: number, conflict: string, durability: string, scope?: string,
 *            home?: string, consistency: string, switching: boolean, has_tables: boolean}} Keyspace
 * @typedef {{at: number, us: number, client: string, words: string[], more: number}} Slow
 * @typedef {{name: string, qps: number, work_us_per_s?: number, db?: number}} Usage
 * @typedef {{node: Node, ring: number, figures: Record<string, number>, cluster: Cluster, verdicts: Verdict[],
 *            hints: {for: string, count: number}[], uninformed: number[], commands: Command[], table_requests?: TableRequests[],
 *            errors: Record<string, number>, keyspaces: Keyspace[], held: {keys: number, partitions: number},
 *            finding_ages_ms: number[], slow?: Slow[], load?: Record<string, Usage[] | undefined>, table_replicas?: TableReplica[]}} State
 *
 * @typedef {'well' | 'degraded' | 'down' | 'unknown'} Tone
 * @typedef {import('./causes.js').Problem} Problem
 * @typedef {{name: string, sentence: string, remedy: string, ageMs: number, isFromStart: boolean}} Entry A problem that
 *     the node has seen from its start may be older than `ageMs`.
 * @typedef {{tone: Tone, sentence: string, advice: string[], service?: string, cause?: Entry, effects?: Entry[],
 *            others?: Entry[], showsOthers?: boolean}} Judgement
 */

const SILENCE_MS = 2000;
const FIRST_CHECK_MS = 2500; // a node that has just started has checked its health by then
const NAMES_MAX = 3;

/**
 * @param {number} ms
 * @returns {string}
 */
export function duration(ms) {
    const units = /** @type {[number, string][]} */ ([[86400e3, 'day'], [3600e3, 'hour'], [60e3, 'minute'], [1e3, 'second']]);
    const [size, name] = units.find(([unit]) => ms >= 1.5 * unit) ?? [1e3, 'second'];
    const count = Math.max(1, Math.round(ms / size));
    return `${count} ${name}${count === 1 ? '' : 's'}`;
}

/**
 * "a, b and c"
 * @param {string[]} words
 * @returns {string}
 */
export function list(words) {
    return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words[words.length - 1]}`;
}

/**
 * @param {number} count
 * @param {string} one
 * @param {string} more
 * @returns {string}
 */
export function counted(count, one, more) {
    return `${count.toLocaleString('en')} ${count === 1 ? one : more}`;
}

/**
 * In one word, how a member is, and how much that matters.
 * @param {State} state
 * @param {Member} member
 * @returns {{word: string, tone: Tone}}
 */
export function memberState(state, member) {
    const verdict = state.verdicts.find(({id}) => id === member.id);
    if (member.state === 'dead') {
        return {word: 'declared dead', tone: 'unknown'};
    }
    if (member.id === state.cluster.self) {
        return {word: 'this node', tone: 'well'};
    }
    if (verdict === undefined || (verdict.heard_ms === undefined && !member.reachable)) {
        return {word: 'no contact yet', tone: 'unknown'};
    }
    if (verdict.verdict === 'dead') {
        return {word: 'unreachable', tone: 'degraded'};
    }
    if (!member.reachable) {
        const isHeard = verdict.heard_ms !== undefined && verdict.heard_ms < SILENCE_MS; // it stops, or starts
        return {word: isHeard ? 'not serving' : 'not responding', tone: 'degraded'};
    }
    return member.state === 'member' ? {word: 'reachable', tone: 'well'} : {word: member.state, tone: 'well'};
}

/**
 * @param {State} state
 * @returns {Member[]} those that can't be asked, and are not given up for good
 */
export function missingMembers(state) {
    return state.cluster.members.filter((member) => member.id !== state.cluster.self && member.state !== 'dead' &&
        !member.reachable);
}

/**
 * @param {Cluster} cluster
 * @returns {string | null} a sentence, if this node lacks a quorum for reads or writes
 */
export function outageOf(cluster) {
    const [reads, writes] = ['no-read-quorum', 'no-write-quorum'].map((lack) => cluster.findings.every(({name}) => name !== lack));
    if (reads) {
        return writes ? null : 'Clients can read, but not write.';
    }
    return writes ? 'Clients can write, but not read.' : 'Clients are not served.';
}

/** @param {string} text */
function capitalized(text) {
    return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * @param {Problem} problem
 * @param {Cluster} cluster
 */
function sentenceOf({name, members, predicate}, cluster) {
    const isRegion = members[0].startsWith('region ');
    if (members.length === 1) {
        return `${isRegion ? capitalized(members[0]) : members[0] || 'The cluster'} ${predicate}.`;
    }
    const names = members.length <= NAMES_MAX || isRegion ? list(members) : `${members.length} of the ${cluster.members.length} members`;
    return name === 'unreachable' ? `${names} are unreachable.` : `Each of ${names} ${predicate}.`;
}

/** @param {Problem} problem */
function remedyOf({name, members, remedy}) {
    if (remedy === '') {
        return '';
    }
    if (members.length > 1 && name === 'unreachable') { // one command removes them all
        return `${capitalized(remedy).replace('if it', 'if they').replace(/ it\b/g, ' them').replace('a new node', 'new nodes')}.`;
    }
    return members.length > 1 ? `For each: ${remedy}.` : `${capitalized(remedy)}.`;
}

/**
 * @param {Problem} problem
 * @param {State} state
 * @returns {Entry}
 */
function entryOf(problem, {cluster, node}) {
    const {name, ageMs} = problem;
    return {
        name,
        sentence: sentenceOf(problem, cluster),
        remedy: remedyOf(problem),
        ageMs,
        isFromStart: node.uptime_ms - ageMs < FIRST_CHECK_MS,
    };
}

/**
 * @param {State} state
 * @returns {Judgement}
 */
function judgeFindings(state) {
    const {cause, effects, others} = findCause(state);
    const isCritical = state.cluster.findings.some(({severity}) => severity === 'critical');
    const service = isCritical ? outageOf(state.cluster) ?? 'Some clients are affected.' : 'Clients are served.';
    const rest = {
        effects: effects.map((problem) => entryOf(problem, state)),
        others: others.map((problem) => entryOf(problem, state)),
        showsOthers: cause === null || others.some(({severity}) => severity === 'critical'),
    };
    if (cause === null) {
        return {tone: 'well', sentence: service, advice: [], ...rest};
    }
    const entry = entryOf(cause, state);
    return {tone: isCritical ? 'down' : 'degraded', sentence: entry.sentence, advice: [entry.remedy].filter(Boolean),
        service, cause: entry, ...rest};
}

/**
 * @param {Node} node
 * @returns {Judgement | null} when it has no state to tell of
 */
function judgePhase(node) {
    if (node.phase === 'loading') {
        return {
            tone: 'unknown',
            sentence: 'This node is starting.',
            advice: ['It is loading its data or waiting to join its cluster. The other members serve clients meanwhile.'],
        };
    }
    return node.phase === 'leaving'
        ? {tone: 'unknown', sentence: 'This node is stopping.', advice: ['The other members continue to serve clients.']}
        : null;
}

/**
 * @param {State | null} state the last that is known
 * @param {number} silent_ms how long the node has not answered
 * @returns {Judgement}
 */
export function judge(state, silent_ms) {
    if (state === null || silent_ms > 0) {
        const others = state?.cluster?.members.filter(({id}) => id !== state.cluster.self).map(({client}) => client).sort() ?? [];
        return {
            tone: 'unknown',
            sentence: silent_ms === 0 ? 'Connecting to the node …' : `This node has not answered for ${duration(silent_ms)}.`,
            advice: silent_ms === 0 ? [] : ['Start the node, or check your network connection to it. This page keeps trying.',
                ...others.length > 0 ? [`The other members may still be serving clients: check ${list(others)}.`] : []],
        };
    }
    return judgePhase(state.node) ?? judgeFindings(state);
}

/**
 * Each partition has about as many keys, so the node's own replicas tell the total even when no other member answers.
 * @param {State} state
 * @returns {string} the number of keys in the cluster
 */
export function clusterKeys({held, cluster}) {
    if (held.partitions === cluster.partitions) {
        return held.keys.toLocaleString('en');
    }
    const estimate = Math.round(held.keys * cluster.partitions / held.partitions);
    return held.partitions === 0 ? 'unknown' : `about ${estimate.toLocaleString('en', {maximumSignificantDigits: 3})}`;
}
