// Tells the cause of an outage from its effects. Two dead members make a node report half a dozen findings, and an
// operator needs only one of them to act.

/**
 * @typedef {import('./judge.js').State} State
 * @typedef {{name: string, severity: string, members: string[], predicate: string, remedy: string, ageMs: number}} Problem
 *     The findings that differ only in their member. An empty member stands for the whole cluster.
 */

const FAILURES = ['requests-failing', 'requests-slow', 'writes-in-doubt'];
const BACKLOGS = ['hints-old', 'purge-stuck', 'change-stuck', 'catch-up-slow', 'region-behind'];
const OF_ABSENCE = ['no-write-quorum', 'no-read-quorum', 'partitions-unavailable', 'no-majority', 'region-no-quorum',
    'region-required', 'keyspace-switching', ...FAILURES, ...BACKLOGS];

/** The findings that each cause can explain. Of two equally severe causes, the earlier one here leads the page. */
const EFFECTS = new Map([
    ['older-release', OF_ABSENCE],
    ['other-secret', OF_ABSENCE],
    ['region-unreachable', OF_ABSENCE],
    ['unreachable', OF_ABSENCE],
    ['storage-failed', [...FAILURES, ...BACKLOGS]],
    ['storage-full', [...FAILURES, ...BACKLOGS]],
    ['memory-short', [...FAILURES, ...BACKLOGS]],
    ['keyspace-full', ['requests-failing']],
    ['link-down', OF_ABSENCE],
    ['overloaded', FAILURES],
    ['disk-slow', FAILURES],
    ['node-slow', FAILURES],
    ['link-slow', [...FAILURES, 'region-behind']],
]);

/** @param {Problem} problem */
function weight({severity}) {
    return ['note', 'warning', 'critical'].indexOf(severity);
}

/**
 * A member is found unreachable only some time after it has fallen silent.
 * @param {State} state
 * @param {number} index of a finding
 */
function ageOf({cluster, verdicts, finding_ages_ms: ages}, index) {
    const {name, member} = cluster.findings[index];
    const id = name === 'unreachable' ? cluster.members.find(({client}) => client === member)?.id : undefined;
    return Math.max(ages[index] ?? 0, verdicts.find((verdict) => verdict.id === id)?.heard_ms ?? 0);
}

/**
 * A finding's text is "SUBJECT PREDICATE: REMEDY" (wire/health/finding.c).
 * @param {State} state
 * @returns {Problem[]} the most severe first
 */
function problemsOf(state) {
    const findings = state.cluster.findings.map(({name, severity, member, text}, index) =>
        ({name, severity, member, words: text.slice((member || 'the cluster').length + 1), ageMs: ageOf(state, index)}));
    return [...Map.groupBy(findings, ({name, words}) => `${name} ${words}`).values()].map((group) => {
        const [{name, severity, words}] = group;
        const [predicate, ...rest] = words.split(': ');
        const members = group.map(({member}) => member).sort((a, b) => a.localeCompare(b, 'en', {numeric: true}));
        return {name, severity, members, predicate, remedy: rest.join(': '), ageMs: Math.max(...group.map(({ageMs}) => ageMs))};
    }).sort((a, b) => weight(b) - weight(a));
}

/**
 * A cause counts as severe as its worst effect.
 * @param {State} state
 * @returns {{cause: Problem | null, effects: Problem[], others: Problem[]}} no cause if there are only notes
 */
export function findCause(state) {
    const problems = problemsOf(state);
    const effectsOf = (/** @type {Problem} */ cause) => problems.filter(({name}) => EFFECTS.get(cause.name)?.includes(name));
    const harm = (/** @type {Problem} */ cause) => Math.max(...[cause, ...effectsOf(cause)].map(weight));
    const rank = (/** @type {Problem} */ {name}) => EFFECTS.has(name) ? [...EFFECTS.keys()].indexOf(name) : EFFECTS.size;
    const [cause = null] = problems.filter((problem) => weight(problem) > 0)
        .sort((a, b) => harm(b) - harm(a) || rank(a) - rank(b));
    const effects = cause === null ? [] : effectsOf(cause);
    return {cause, effects, others: problems.filter((problem) => problem !== cause && !effects.includes(problem))};
}
