// What the page says first, and the numbers that it makes of what a node counts.

import assert from 'node:assert/strict';
import {clusterKeys, duration, judge, memberState} from '../../src/server/monitor/page/judge.js';
import {History, allRequests, percentile} from '../../src/server/monitor/page/history.js';
import {copiesOf, marksOf} from '../../src/server/monitor/page/ring.js';
import {spaceObstacles} from '../../src/server/monitor/page/space.js';

/**
 * @param {string} name
 * @param {string} severity
 */
function finding(name, severity, member = '', words = `has ${name}: repair it`) {
    return {name, severity, member, peer: '', text: `${member || 'the cluster'} ${words}`};
}

/** @param {{name: string}[]} entries */
function names(entries) {
    return entries.map(({name}) => name);
}

/**
 * A cluster of so many members with N=3 and R=W=2, as the first of them sees it.
 * @param {number} count
 * @param {number[]} missing
 */
function clusterOf(count, missing = []) {
    const members = Array.from({length: count}, (_, index) => ({id: `m${index}`, client: `10.0.0.${index + 1}:7001`,
        zone: 'a', weight: 1, state: 'member', reachable: !missing.includes(index), replicas: 1, former: 0,
        troubles: /** @type {string[]} */ ([]), 'to-fill': 0, 'first-owned': 1}));
    return {
        node: {id: 'm0', address: members[0].client, version: '1', uptime_ms: 60000, phase: 'running', silent_shards: 0},
        ring: 1,
        figures: {},
        cluster: {phase: 'rest', settled: true, partitions: 16, replicas: 3, self: 'm0', members,
            findings: missing.map((index) => finding('unreachable', 'warning', members[index].client, 'is unreachable: start it'))},
        verdicts: members.map(({id}, index) => ({id, verdict: missing.includes(index) ? 'dead' : 'alive', since_ms: 9000,
            heard_ms: missing.includes(index) ? 9000 : 10, protocol: 1})),
        hints: /** @type {{for: string, count: number}[]} */ ([]), uninformed: [], commands: [], errors: {}, keyspaces: [],
        finding_ages_ms: /** @type {number[]} */ ([]),
    };
}

const tests = {
    'all is well'() {
        assert.deepEqual(judge(clusterOf(3), 0), {tone: 'well', sentence: 'Clients are served.', advice: [], effects: [],
            others: [], showsOthers: true});
    },
    'each obstacle to freeing space is named'() {
        assert.deepEqual(spaceObstacles(clusterOf(3)), []);
        const figures = {gramme_purge_blocked_by_change: 1, gramme_expired_kept_reason: 9, gramme_storage_snapshots: 1};
        assert.match(spaceObstacles({...clusterOf(3, [2]), figures}).join(' '),
            /10.0.0.3:7001 is back .* membership change .* another region .* snapshot/);
    },
    'degraded is not down'() {
        const state = clusterOf(3, [2]);
        const {tone, sentence, service, advice, cause} = judge(state, 0);
        assert.deepEqual([tone, sentence, service], ['degraded', '10.0.0.3:7001 is unreachable.', 'Clients are served.']);
        assert.deepEqual([advice, cause.name, cause.ageMs, cause.isFromStart], [['Start it.'], 'unreachable', 9000, false]);
        assert.equal(memberState(state, state.cluster.members[2]).word, 'unreachable');
    },
    'too few are left'() {
        const state = clusterOf(3, [1, 2]);
        state.cluster.findings.unshift(finding('no-write-quorum', 'critical'));
        assert.equal(judge(state, 0).service, 'Clients can read, but not write.');
        state.cluster.findings.unshift(finding('no-read-quorum', 'critical'));
        const {tone, sentence, service, advice, effects, others} = judge(state, 0);
        assert.deepEqual([tone, service], ['down', 'Clients are not served.']);
        assert.deepEqual([sentence, advice], ['10.0.0.2:7001 and 10.0.0.3:7001 are unreachable.', ['Start them.']]);
        assert.deepEqual([names(effects), others], [['no-read-quorum', 'no-write-quorum'], []]);
        assert.equal(judge(clusterOf(9, [1, 2, 3, 4]), 0).sentence, '4 of the 9 members are unreachable.');
    },
    'the worst finding sets the tone and comes first'() {
        const state = clusterOf(3);
        for (const [severity, tone] of [['note', 'well'], ['warning', 'degraded'], ['critical', 'down']]) {
            state.cluster.findings.push(finding(severity, severity));
            assert.equal(judge(state, 0).tone, tone);
        }
        const {sentence, others, showsOthers} = judge(state, 0);
        assert.deepEqual([sentence, names(others), showsOthers], ['The cluster has critical.', ['warning', 'note'], false]);
    },
    'a cause leads the findings that it explains, and hides no other critical one'() {
        const state = clusterOf(3);
        state.cluster.findings.push(finding('backup-overdue', 'warning'), finding('requests-failing', 'critical', 'a'),
            finding('storage-full', 'warning', 'c'), finding('storage-full', 'warning', 'b'), finding('data-lost', 'critical'));
        state.finding_ages_ms = [0, 0, 5000, state.node.uptime_ms - 1000, 0];
        const {sentence, advice, cause, effects, others, showsOthers} = judge(state, 0);
        assert.deepEqual([sentence, advice, cause.isFromStart], ['Each of b and c has storage-full.', ['For each: repair it.'], true]);
        assert.deepEqual([names(effects), names(others), showsOthers], [['requests-failing'], ['data-lost', 'backup-overdue'], true]);
    },
    'a node that lacks some partitions estimates the keys'() {
        const keys = (/** @type {number} */ partitions) => clusterKeys({...clusterOf(5), held: {keys: 12345, partitions}});
        assert.deepEqual([16, 8, 0].map(keys), ['12,345', 'about 24,700', 'unknown']);
    },
    'the errors of both APIs count, but not failed conditions'() {
        const {commands} = allRequests({...clusterOf(1), commands: [{name: 'get', calls: 6, failed: 5, rejected: 4, buckets: []}],
            table_requests: [{table: 't', operation: 'PutItem', calls: 10, failed: 3, failed_conditions: 2, buckets: []}]});
        assert.deepEqual(commands.map(({calls, failed}) => [calls, failed]), [[10, 5], [10, 1]]);
    },
    'who does not answer is not said to be down'() {
        const {tone, sentence, advice} = judge(clusterOf(3), 5000);
        assert.deepEqual([tone, sentence], ['unknown', 'This node has not answered for 5 seconds.']);
        assert.match(advice[1], /check 10\.0\.0\.2:7001 and 10\.0\.0\.3:7001/);
        assert.equal(judge(null, 0).tone, 'unknown');
    },
    'durations'() {
        const cases = /** @type {[number, string][]} */ ([[0, '1 second'], [1400, '1 second'], [59000, '59 seconds'],
            [100000, '2 minutes'], [7200000, '2 hours'], [86400000 * 3, '3 days']]);
        cases.forEach(([ms, text]) => assert.equal(duration(ms), text));
    },
    'percentiles'() {
        assert.equal(percentile([], 0.5), null);
        assert.equal(percentile([0, 0, 0, 10], 0.5), 6); // from 4 to 8 us, evenly
        assert.equal(percentile([90, 0, 0, 0, 10], 0.99), 15.2);
    },
    'the last ten minutes'() {
        const history = new History();
        const state = clusterOf(1);
        for (let second = 0; second <= 1200; second += 2) {
            state.commands = /** @type {any} */ ([{name: 'get', calls: second * 10, failed: second, buckets: [0, second * 10]}]);
            history.add({...state}, second * 1000);
        }
        assert.equal(history.length(), 600000);
        const span = history.span('get', 60000);
        assert.deepEqual([span.calls, span.failed, span.seconds], [600, 60, 60]);
        assert.ok(history.pieces(60).length <= 60);
        assert.ok(history.pieces(60).every(({calls, seconds}) => calls === 10 * seconds));
    },
    'an outage keeps its place and its length'() {
        const history = new History();
        const stateAt = (/** @type {number} */ uptime) => ({...clusterOf(1), node: {...clusterOf(1).node, uptime_ms: uptime * 1000},
            commands: [{name: 'get', calls: uptime * 10, failed: 0, buckets: [uptime * 10]}]});
        history.add(stateAt(100), 0);
        history.add(stateAt(102), 2000);
        history.add(null, 10000); // no answer
        history.add(stateAt(112), 12000);
        history.add(stateAt(114), 14000);
        history.add(stateAt(1), 16000); // restarted between two polls
        history.add(stateAt(3), 18000);
        history.add(stateAt(5), 20000, false); // no quorum
        assert.deepEqual(history.pieces(1).map(({isOutage, calls, seconds}) => [isOutage ? 'outage' : calls, seconds]),
            [[20, 2], ['outage', 10], [20, 2], ['outage', 2], [20, 2], ['outage', 2]]);
    },
    'the ring'() {
        const ring = {ring: 1, members: ['a', 'b', 'c'], owners: Array.from({length: 1024}, (_, index) => index < 512 ? [0, 1] : [1, 2])};
        const marks = marksOf(ring, new Set(['c']), new Set([0]), 'a');
        assert.equal(marks.length, 240);
        assert.deepEqual([marks[0].there, marks[1].there, marks[239].there], [1, 2, 1]);
        assert.equal(marks[1].of.get('b'), 1);
        assert.deepEqual(copiesOf(ring, new Set(['c']), new Set([0]), 'a'), {copies: 2048, there: 2048 - 512 - 1});
    },
};

let failed = 0;
for (const [name, test] of Object.entries(tests)) {
    try {
        test();
        console.log(`ok   ${name}`);
    } catch (error) {
        failed++;
        console.log(`FAIL ${name}\n${/** @type {Error} */ (error).stack}`);
    }
}
console.log(`${Object.keys(tests).length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
