// The page of a node: asks it every two seconds how it is, and shows that. Whatever a client could have written (keys,
// names, addresses) becomes text by textContent alone.

import {copiesOf, drawRing, marksOf} from './ring.js';
import {clusterKeys, counted, duration, judge, list, memberState, missingMembers, outageOf} from './judge.js';
import {HISTORY_MS, History, allRequests} from './history.js';
import {request} from './request.js';
import {spaceObstacles} from './space.js';
import {TableList, describeActivity} from './tables.js';

/**
 * @typedef {import('./judge.js').State} State
 * @typedef {import('./judge.js').Member} Member
 * @typedef {import('./judge.js').Judgement} Judgement
 * @typedef {import('./judge.js').Entry} Entry
 * @typedef {import('./history.js').Span} Span
 * @typedef {import('./ring.js').Ring} Ring
 */

const POLL_MS = 2000;
const STALL_MS = 3000; // the charts show an answer that takes longer as an outage
const PIECES = 60; // of the charts
const RECENT_MS = 10000;
const START_JITTER_MS = 3000; // a start that moves by less is shown as before
const ALARMING_ERROR_PERCENT = 1;
const ERRORS_SHOWN = 2;
const COMMANDS_SHOWN = 12;
const TABLE_REQUESTS_SHOWN = 30;
const SLOW_SHOWN = 8;
const NO_BACKUP_MS = 50 * 365 * 24 * 3600 * 1000; // without a backup, the node reports the time since 1970

const history = new History();
const requestHistory = new History(); // of both APIs
const errorHistory = new History(); // its commands are the codes of error replies
const tableHistory = new History(); // its commands are named 'TABLE OPERATION'
const tables = new TableList();
/** @type {{state: State | null, ring: Ring | null, heard: number, answers: boolean, chosen: string | null,
 *          most: Map<string, number[]>, starts: Map<string, number>, showsOthers: boolean}} */
const known = {state: null, ring: null, heard: Date.now(), answers: true, chosen: null, most: new Map(),
    starts: new Map(), showsOthers: false};

// ---- elements: what stays the same is left alone, so that neither a selection nor a screen reader is disturbed --------

/**
 * @param {string} id
 * @returns {HTMLElement}
 */
function at(id) {
    const element = document.getElementById(id);
    if (element === null) {
        throw new Error(`the page has no ${id}`);
    }
    return element;
}

/**
 * @param {Element} element
 * @param {string} text
 */
function setText(element, text) {
    if (element.textContent !== text) {
        element.textContent = text;
    }
}

/**
 * As many children as there are items, each shown by `show`.
 * @template T
 * @param {Element} parent
 * @param {string} tag
 * @param {T[]} items
 * @param {(child: HTMLElement, item: T) => void} show
 */
function fill(parent, tag, items, show) {
    while (parent.children.length > items.length) {
        parent.lastElementChild?.remove();
    }
    while (parent.children.length < items.length) {
        parent.append(document.createElement(tag));
    }
    items.forEach((item, index) => show(/** @type {HTMLElement} */ (parent.children[index]), item));
}

/**
 * @param {string} id
 * @param {string[][]} rows the first cell of each is its heading
 */
function fillRows(id, rows) {
    fill(at(id), 'tr', rows, (row, cells) => {
        if (row.children.length === 0) {
            row.append(...cells.map((_, index) => document.createElement(index === 0 ? 'th' : 'td')));
            row.firstElementChild?.setAttribute('scope', 'row');
        }
        const headings = row.closest('table')?.querySelectorAll('thead th');
        cells.forEach((text, index) => {
            setText(row.children[index], text);
            row.children[index].setAttribute('data-label', headings?.[index].textContent ?? ''); // shown on narrow screens
        });
    });
}

/**
 * @param {string} id
 * @param {string[][]} facts names and values
 */
function fillFacts(id, facts) {
    fill(at(id), 'div', facts, (row, [name, value]) => {
        if (row.children.length === 0) {
            row.append(document.createElement('dt'), document.createElement('dd'));
        }
        setText(row.children[0], name);
        setText(row.children[1], value);
    });
}

// ---- numbers ---------------------------------------------------------------------------------------------------------

/**
 * @param {number} value
 * @returns {string} with as many digits as anybody reads
 */
function number(value) {
    return value.toLocaleString('en', value < 100 ? {maximumSignificantDigits: value < 10 ? 2 : 3} : {maximumFractionDigits: 0});
}

/**
 * @param {number | null} us
 * @returns {string}
 */
function time(us) {
    // Less than the node's clock tells apart: it was answered as soon as it was read.
    return us === null ? '–' : us <= 1 ? '≤ 1 µs' : us < 1000 ? `${number(us)} µs` : us < 1e6 ? `${number(us / 1e3)} ms` : `${number(us / 1e6)} s`;
}

/**
 * @param {number} bytes
 * @returns {string}
 */
function size(bytes) {
    const units = ['bytes', 'kB', 'MB', 'GB', 'TB'];
    const power = bytes < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log10(bytes) / 3));
    return `${number(bytes / 1000 ** power)} ${units[power]}`;
}

// ---- the parts of the page -------------------------------------------------------------------------------------------

/**
 * Shows the commands that a text has in single quotes as code. A full stop after one would get a line to itself.
 * @param {Element} element
 * @param {string} text
 */
function setAdvice(element, text) {
    fill(element, 'span', text.split(/'(gramme [^']*)'(?:\.$)?/), (part, words) => {
        part.className = words.startsWith('gramme ') ? 'command' : '';
        setText(part, words);
    });
}

/**
 * @param {Entry} entry
 * @returns {string} such as "since 14:22:05 (3 minutes)"
 */
function describeStart({name, ageMs, isFromStart}) {
    const before = known.starts.get(name) ?? 0;
    const start = new Date(Math.abs(known.heard - ageMs - before) < START_JITTER_MS ? before : known.heard - ageMs);
    known.starts.set(name, start.getTime());
    const day = start.toDateString() === new Date().toDateString() ? '' : `${start.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})} `;
    return `since ${day}${start.toLocaleTimeString('en-GB')}${isFromStart ? ' or before this node started' : ''} (${duration(ageMs)})`;
}

/**
 * @param {string} id of a <details> element
 * @param {string} title
 * @param {Entry[]} entries
 */
function showEntries(id, title, entries) {
    at(id).hidden = entries.length === 0;
    setText(at(`${id}-names`), `${title}: ${[...new Set(entries.map(({name}) => name))].join(', ')}`);
    fill(at(`${id}-list`), 'li', entries, (item, entry) => {
        if (item.children.length === 0) {
            item.append(...['strong', 'span', 'small'].map((tag) => document.createElement(tag)));
        }
        setText(item.children[0], `${entry.sentence} `);
        setAdvice(item.children[1], entry.remedy);
        setText(item.children[2], `${entry.name} · ${describeStart(entry)}`);
    });
}

/** @param {Judgement} judgement */
function showJudgement({tone, sentence, advice, service = '', cause, effects = [], others = [], showsOthers = false}) {
    document.body.dataset.tone = tone;
    document.title = `${[service, sentence].filter(Boolean).join(' ')} – Gramme`;
    setText(at('sentence'), sentence);
    at('cause').hidden = cause === undefined;
    setText(at('service'), service);
    setText(at('cause-name'), cause?.name ?? '');
    setText(at('cause-start'), cause === undefined ? '' : describeStart(cause));
    fill(at('advice'), 'p', advice, setAdvice);
    showEntries('effects', 'Effects', effects);
    showEntries('others', cause === undefined ? 'Notes' : 'Other findings', others);
    if (showsOthers !== known.showsOthers) { // otherwise the list stays as the visitor has left it
        known.showsOthers = showsOthers;
        at('others').toggleAttribute('open', showsOthers);
    }
}

/** @param {State} state */
function showRing(state) {
    if (known.ring === null) {
        return;
    }
    const missing = new Set(missingMembers(state).map(({id}) => id));
    const uninformed = new Set(state.uninformed);
    const {copies, there} = copiesOf(known.ring, missing, uninformed, state.cluster.self);
    const marks = marksOf(known.ring, missing, uninformed, state.cluster.self);
    drawRing(/** @type {SVGElement} */ (/** @type {unknown} */ (at('ring'))), marks, known.chosen);
    const chosen = state.cluster.members.find(({id}) => id === known.chosen);
    if (chosen === undefined) {
        setText(at('copies'), `${there === copies ? 100 : Math.min(99, Math.floor(100 * there / copies))} %`);
        const drawn = known.ring.members[known.ring.owners[0][0]];
        const region = state.cluster.members.find(({id}) => id === drawn)?.region;
        setText(at('copies-words'), `of all replicas ${region === undefined ? '' : `in ${region} `}reachable`);
    } else {
        setText(at('copies'), number(chosen.replicas));
        setText(at('copies-words'), `of ${number(known.ring.owners.length)} partitions have a replica on ${chosen.client}`);
    }
}

const PHASES = /** @type {Record<string, string>} */ ({
    gathering: 'The new and old members are connecting to each other.',
    joint: 'The new replicas are copying their data; reads still use the old replicas.',
    committed: 'Reads use the new replicas; writes go to both the old and the new.',
    settling: 'The former replicas are handing off their remaining data.',
});

/** @param {State} state */
function showMove(state) {
    const {cluster} = state;
    const left = cluster['partitions-left'] ?? 0;
    const copied = cluster.members.reduce((sum, member) => sum + member['copied-bytes'], 0);
    const [most, since, before] = known.most.get(cluster.phase) ?? [left, Date.now(), copied];
    if (cluster.phase === 'rest') {
        known.most.clear();
    } else {
        known.most.set(cluster.phase, left > most ? [left, Date.now(), copied] : [most, since, before]);
    }
    const done = most === 0 ? 0 : (most - left) / most;
    const rest_ms = cluster['copy-ms-left'] ?? 0;
    const waited = cluster.members.find(({id}) => id === cluster['waits-for']);
    at('move').hidden = cluster.phase === 'rest';
    at('move-progress').setAttribute('value', String(done));
    setText(at('move-words'), [
        PHASES[cluster.phase] ?? cluster.phase,
        left > 0 ? `${number(left)} of ${number(most)} partitions are left${rest_ms > 0 ? `, about ${duration(rest_ms)}` : ''}.` : '',
        copied > before ? `Copied ${size(copied)} at ${size((copied - before) * 1000 / (Date.now() - since))}/s.` : '',
        waited !== undefined ? `Waiting for ${waited.client}${waited.reachable ? '' : ', which is unreachable'}.` : '',
    ].filter(Boolean).join(' '));
}

/**
 * @param {State} state
 * @param {Member} member
 * @param {Set<string>} told the findings that need no repeating
 * @returns {string[]} what else there is to say of it
 */
function memberNotes(state, member, told) {
    const verdict = state.verdicts.find(({id}) => id === member.id);
    const own = state.verdicts.find(({id}) => id === state.cluster.self);
    const hints = state.hints.filter((hint) => hint.for === member.id).reduce((sum, {count}) => sum + count, 0);
    const isOtherVersion = verdict !== undefined && verdict.protocol !== 0 && verdict.protocol !== own?.protocol;
    return [
        !member.reachable && member.id !== state.cluster.self && verdict?.heard_ms !== undefined
            ? `last seen ${duration(verdict.heard_ms)} ago` : '',
        member['relayed-by'] ? `reached through ${member['relayed-by']}` : '',
        hints > 0 ? `this node holds ${counted(hints, 'write', 'writes')} for it` : '',
        isOtherVersion ? `uses protocol ${verdict.protocol}; this node uses ${own?.protocol ?? 'another'}` : '',
        ...new Set(state.cluster.findings.filter((finding) => finding.member === member.client && !told.has(finding.name))
            .map(({name}) => name)),
    ].filter(Boolean);
}

/** @param {number} ms */
function describeLag(ms) {
    return ms === 0 ? 'none' : ms < 90000 ? time(ms * 1000) : duration(ms);
}

/** @param {State} state */
function showRegions({cluster, figures}) {
    const {regions = [], 'region-links': links = []} = cluster;
    const figure = (/** @type {number | null} */ value, /** @type {(value: number) => string} */ write) =>
        value === null ? 'unknown' : write(value);
    const sentences = regions.map(({name, state, members, reachable}) =>
        `${name}${name === cluster.region ? ' (here)' : ''}: ${state === 'serving' ? '' : `${state}, `}${reachable} of ${members} members reachable`);
    if (regions.some(({reachable}) => reachable === 0) && figures.gramme_tombstones_oldest_ms > 0) {
        sentences.push(`deleted keys have waited ${duration(figures.gramme_tombstones_oldest_ms)} to be purged`);
    }
    at('regions').hidden = links.length === 0;
    setText(at('regions-words'), sentences.join(' · '));
    fillRows('region-links', links.map((link) => [
        `${link.from} → ${link.to}`,
        figure(link['round-trip-us'], time),
        figure(link['lag-ms'], describeLag),
        figure(link['backlog-bytes'], size),
        figure(link['bytes-per-second'], (bytes) => `${size(bytes)}/s`)]));
}

/** @param {HTMLElement} item */
function makeMember(item) {
    const button = document.createElement('button');
    button.type = 'button';
    button.append(...['name', 'state', 'place', 'share', 'version', 'disk', 'notes'].map((name) => {
        const part = document.createElement('span');
        part.className = name;
        return part;
    }));
    button.addEventListener('click', () => {
        known.chosen = known.chosen === button.dataset.id ? null : button.dataset.id ?? null;
        show();
    });
    item.append(button);
}

/**
 * Members that need attention come first.
 * @param {State} state
 * @param {Entry[]} effects of another member's problem, which should not make this one look broken
 */
function showMembers(state, effects) {
    const told = new Set(['unreachable', 'declared-dead', ...effects.map(({name}) => name)]);
    const troubled = new Set(state.cluster.findings.filter(({name, severity}) => severity !== 'note' && !told.has(name))
        .map(({member}) => member));
    const urgency = (/** @type {Member} */ member) =>
        memberState(state, member).tone !== 'well' ? 2 : Number(troubled.has(member.client));
    const members = state.cluster.members.toSorted((a, b) => urgency(b) - urgency(a) ||
        (a.region ?? '').localeCompare(b.region ?? '') || a.zone.localeCompare(b.zone) ||
        a.client.localeCompare(b.client, 'en', {numeric: true}));
    fill(at('members'), 'li', members, (item, member) => {
        if (item.firstElementChild === null) {
            makeMember(item);
        }
        const button = /** @type {HTMLButtonElement} */ (item.firstElementChild);
        const {word, tone} = memberState(state, member);
        const disk = member.reachable ? member['disk-percent'] : 0;
        button.dataset.id = member.id;
        button.dataset.tone = tone === 'well' && troubled.has(member.client) ? 'degraded' : tone;
        button.setAttribute('aria-pressed', String(known.chosen === member.id));
        const region = member.region === undefined || member.zone.split('/')[0] === member.region ? '' : `${member.region} · `;
        const texts = [member.client, word, `${region}zone ${member.zone}`,
            `${number(member.replicas)} partitions`, `version ${member.version}`, disk > 0 ? `disk ${disk} % full` : '', memberNotes(state, member, told).join(' · ')];
        texts.forEach((text, index) => setText(button.children[index], text));
    });
}

/**
 * @param {string} id
 * @param {Span[]} pieces
 * @param {(piece: Span) => number | null} valueOf
 * @param {(value: number) => string} write
 * @param {string} what
 */
function showChart(id, pieces, valueOf, write, what) {
    const values = pieces.map(valueOf);
    const most = Math.max(0, ...values.map((value) => value ?? 0));
    const paths = {line: '', area: '', outage: ''};
    let seconds = 0;
    pieces.forEach((piece, index) => {
        const value = values[index];
        const [left, right] = [seconds.toFixed(2), (seconds + piece.seconds).toFixed(2)];
        seconds += piece.seconds;
        if (piece.isOutage) {
            paths.outage += `M${left} 20V0H${right}V20Z`;
        }
        if (value !== null) {
            const y = (19 - 18 * value / (most || 1)).toFixed(2);
            paths.line += `${index === 0 || values[index - 1] === null ? 'M' : 'L'}${left} ${y}H${right}`;
            paths.area += `M${left} 20V${y}H${right}V20Z`;
        }
    });
    const chart = at(id);
    chart.classList.toggle('has-values', most > 0);
    chart.setAttribute('viewBox', `0 0 ${Math.max(1, seconds)} 20`);
    for (const [name, path] of Object.entries(paths)) {
        chart.querySelector(`.${name}`)?.setAttribute('d', path);
    }
    const outageMs = pieces.reduce((ms, piece) => ms + (piece.isOutage ? piece.seconds * 1000 : 0), 0);
    const caption = `${most > 0 ? `at most ${write(most)} ` : ''}in the last ${duration(requestHistory.length())}`;
    const outage = outageMs > 0 ? `not serving for ${duration(outageMs)}` : '';
    chart.setAttribute('aria-label', [`${what}: ${caption}`, outage].filter(Boolean).join('; '));
    setText(at(id.replace('chart', 'most')), caption);
    setText(at('outage'), outage);
}

/**
 * @param {State['figures']} figures
 * @returns {string[][]}
 */
function backupFacts(figures) {
    const {gramme_backup_age_ms: made, gramme_backup_archived_age_ms: archived} = figures;
    if (made > NO_BACKUP_MS) {
        return [['Last backup', 'none']];
    }
    return [['Last backup', `${duration(made)} ago`],
        ...archived > NO_BACKUP_MS ? [] : [['Last archived backup', `${duration(archived)} ago`]]];
}

/**
 * @param {Span} span
 * @returns {number | null} the percentage of requests that got an error
 */
function errorRate({calls, failed}) {
    return calls === 0 ? null : 100 * Math.min(1, failed / calls);
}

/** @param {number | null} value */
function percent(value) {
    return value === null ? '–' : `${number(value)} %`;
}

/** @returns {string[]} the codes of the latest error replies, the most frequent first */
function recentErrors() {
    return errorHistory.names.map((name) => ({name, calls: errorHistory.span(name, RECENT_MS).calls}))
        .filter(({calls}) => calls > 0).sort((a, b) => b.calls - a.calls).slice(0, ERRORS_SHOWN).map(({name}) => name);
}

function showFigures() {
    const now = requestHistory.span(null, RECENT_MS);
    const pieces = requestHistory.pieces(PIECES);
    const perSecond = (/** @type {Span} */ span) => span.seconds > 0 ? span.calls / span.seconds : 0;
    setText(at('rate'), known.answers ? number(perSecond(now)) : '–');
    setText(at('latency'), time(known.answers ? requestHistory.span(null, 60000).percentile(0.99) : null));
    setText(at('error-rate'), percent(known.answers ? errorRate(now) : null));
    setText(at('error-rate-codes'), known.answers ? recentErrors().join(', ') : '');
    at('error-rate').dataset.tone = known.answers && (errorRate(now) ?? 0) >= ALARMING_ERROR_PERCENT ? 'down' : 'well';
    showChart('rate-chart', pieces, (piece) => piece.isOutage && piece.calls === 0 ? null : perSecond(piece), number, 'Requests per second');
    showChart('latency-chart', pieces, (piece) => piece.isOutage ? null : piece.percentile(0.99), time, '99th percentile latency');
    showChart('error-rate-chart', pieces, errorRate, percent, 'Error rate');
}

/** @param {State} state */
function showFacts(state) {
    const {figures} = state;
    const keys = state.keyspaces.some((keyspace) => keyspace.has_tables) ? 'Redis keys' : 'Keys';
    fillFacts('cluster-facts', [[`${keys} in the cluster`, clusterKeys(state)], ...backupFacts(figures)]);
    fillFacts('facts', [
        ['Clients', number(figures.connected_clients)],
        ['Memory', `${size(figures.used_memory_rss)} of ${size(figures.maxmemory)}`],
        ...figures.gramme_disk_size_bytes === undefined ? [] : [
            ['Data on disk', size(figures.gramme_disk_data_bytes)],
            ['Free disk space', `${size(figures.gramme_disk_free_bytes)} of ${size(figures.gramme_disk_size_bytes)}`],
        ],
        ['Uptime', duration(state.node.uptime_ms)],
    ]);
}

/** @param {State} state */
function showSpace(state) {
    const {gramme_disk_live_bytes: live, gramme_disk_garbage_bytes: garbage, gramme_disk_room_bytes: room,
        gramme_disk_free_bytes: free, gramme_disk_size_bytes: total} = state.figures;
    at('space').hidden = room === undefined;
    if (at('space').hidden) {
        return;
    }
    const parts = Object.entries({'Live data': live, 'Garbage': garbage,
        'Other files': Math.max(0, total - free - live - garbage), 'Room for writes': room,
        'Reserve': Math.max(0, free - room)});
    fill(at('space-bar'), 'div', parts, (part, [, bytes]) => part.style.setProperty('flex-grow', String(bytes)));
    fillFacts('space-facts', parts.map(([name, bytes]) => [name, size(bytes)]));
    fill(at('space-obstacles'), 'p', spaceObstacles(state), setText);
}

/** @param {State} state */
function showLeaders({keyspaces, figures}) {
    const stuck = figures.gramme_stuck_transactions;
    at('leaders').hidden = !keyspaces.some(({consistency, switching}) => consistency === 'linearizable' || switching);
    fillFacts('leader-facts', [
        ['Partitions led', number(figures.gramme_partitions_led)],
        ['Elections won', number(figures.gramme_elections)],
        ['Elections failed', number(figures.gramme_failed_elections)],
        ['Stuck transactions', number(stuck)],
    ]);
    setText(at('leader-advice'), [
        stuck > 0 ? 'A stuck transaction keeps its keys locked until the partition that decides it has a majority. ' +
            'Bring back the unreachable members.' : '',
        figures.gramme_keyspaces_switching > 0 ? 'A keyspace is switching, and its keys answer BUSY. ' +
            'If that lasts over a minute, repeat the GRAMME.KEYSPACE command.' : '',
    ].filter(Boolean).join(' '));
}

/**
 * Fills a table and its caption with the most frequent commands of a history.
 * @param {string} id
 * @param {History} source
 * @param {{what: string, limit: number, label: (name: string) => string[]}} options
 */
function showCalls(id, source, {what, limit, label}) {
    const rows = source.names.map((name) => ({name, span: source.span(name, HISTORY_MS)}))
        .filter(({span}) => span.calls + span.failed > 0)
        .sort((a, b) => b.span.calls - a.span.calls || a.name.localeCompare(b.name));
    fillRows(id, rows.slice(0, limit).map(({name, span}) => [...label(name),
        number(span.calls / (span.seconds || 1)), ...[0.5, 0.99, 0.999].map((part) => time(span.percentile(part))),
        span.failed === 0 ? '–' : number(span.failed)]));
    const remark = rows.length === 0 ? ': none' : rows.length > limit ? `: the ${limit} most frequent` : '';
    setText(at(`${id}-span`), `${what} in the last ${duration(Math.max(2000, source.length()))}${remark}`);
}

/** @param {State} state */
function showCommands(state) {
    showCalls('commands', history,
        {what: 'Commands run', limit: COMMANDS_SHOWN, label: (name) => [name.toUpperCase().replace('|', ' ')]});
    const errors = Object.entries(state.errors).sort(([, a], [, b]) => b - a).map(([name, count]) => `${name} ${number(count)}`);
    setText(at('errors'), errors.length === 0 ? '' : `Error replies since the node started: ${list(errors)}.`);
}

/** @param {State} state */
function showSlow(state) {
    setText(at('slow-none'), state.slow === undefined ? 'Shown only to users who may run SLOWLOG.'
        : state.slow.length === 0 ? 'None.' : '');
    fill(at('slow'), 'li', (state.slow ?? []).slice(0, SLOW_SHOWN), (item, slow) => {
        if (item.children.length === 0) {
            item.append(...['strong', 'code', 'small'].map((tag) => document.createElement(tag)));
        }
        const words = [...slow.words, ...slow.more > 0 ? [`… ${slow.more} more`] : []].join(' ');
        const when = new Date(slow.at * 1000).toLocaleTimeString('en-GB');
        [time(slow.us), words, `${when} from ${slow.client}`].forEach((text, index) => setText(item.children[index], text));
    });
}

/** @param {State} state */
function showLoad({load = {}}) {
    for (const kind of ['clients', 'connections', 'users', 'tables', 'keys']) {
        const rows = load[kind] ?? [];
        at(`load-${kind}`).hidden = rows.length === 0;
        fillRows(`load-${kind}-rows`, rows.map(({name, qps, work_us_per_s: work, db}) =>
            [name, work === undefined ? String(db ?? '–') : `${(work / 1e4).toFixed(1)} %`, number(qps)]));
    }
    setText(at('load-words'), load.users === undefined ? 'Clients and keys are shown only to users who may run SLOWLOG.' :
        load.users.length === 0 ? 'None in the last few seconds.' :
            'Requests in the last few seconds, and their work as a share of one core.' +
                (load.keys === undefined ? ' Keys are shown only to users with the rule %R~*.' : ''));
}

/** @param {State} state */
function showKeyspaces(state) {
    const durabilities = /** @type {Record<string, string>} */ (
        {sync: 'synced to disk', interval: 'written; synced within a second', none: 'in memory'});
    const quorum = (/** @type {number | string} */ count, /** @type {string | undefined} */ place) =>
        place ? `${count} in ${place}` : `${count} of ${state.cluster.replicas}`;
    fillRows('keyspaces', state.keyspaces.map((keyspace) => [
        keyspace.has_tables ? 'DynamoDB tables' :
            keyspace.prefix !== '' ? keyspace.prefix : state.keyspaces.length > 1 ? 'all other keys' : 'all keys',
        keyspace.switching ? `${keyspace.consistency}, switching` : keyspace.consistency,
        ...keyspace.consistency === 'linearizable' ?
            [quorum('a majority', keyspace.home), quorum('a majority', keyspace.home), 'ordered by a leader'] :
            [quorum(keyspace.read, keyspace.home),
                quorum(keyspace.write, keyspace.scope === 'all-regions' ? 'every region' : keyspace.home),
                keyspace.conflict === 'lww' ? 'last write wins' : 'kept as siblings'],
        durabilities[keyspace.durability] ?? keyspace.durability]));
}

/** @param {State} state */
function showTables({keyspaces, figures, table_replicas: replicas = []}) {
    at('tables').hidden = !keyspaces.some((keyspace) => keyspace.has_tables);
    if (at('tables').hidden) {
        return;
    }
    tables.refresh(show);
    at('tables-list').hidden = tables.rows.length === 0;
    fillRows('table-rows', tables.rows.map(({name, status, items, indexes}) =>
        [name, status, items === null ? '' : number(items), indexes.join(', ') || 'none']));
    fillRows('bucket-rows', tables.rows.flatMap(({groups}) => groups).map(({name, leader, buckets}) => {
        const sizes = buckets.map(({Bytes}) => Bytes);
        return [name, leader, number(buckets.length), size(sizes.reduce((sum, bytes) => sum + bytes)),
            size(Math.max(...sizes)), describeActivity(buckets)];
    }));
    at('replicas').hidden = replicas.length === 0;
    fillRows('replica-rows', replicas.map(({table, from, to, state, lag_ms: lagMs, conflicts}) =>
        [table, from, to, state, describeLag(lagMs), number(conflicts)]));
    showCalls('table-requests', tableHistory,
        {what: 'Requests to this node', limit: TABLE_REQUESTS_SHOWN, label: (name) => name.split(' ')});
    setText(at('tables-words'), tables.remark);
    setText(at('index-backlog'),
        `Changes on this node that wait for a global index: ${number(figures.gramme_dynamodb_index_backlog)}.`);
}

function show() {
    const {state} = known;
    const judgement = judge(state, known.answers ? 0 : Date.now() - known.heard);
    showJudgement(judgement);
    const isKnown = state !== null && state.cluster !== undefined;
    document.body.dataset.known = String(isKnown);
    document.body.dataset.silent = String(!known.answers);
    if (isKnown) {
        showRing(state);
        showMove(state);
        showFigures();
        showFacts(state);
        showSpace(state);
        showRegions(state);
        showLeaders(state);
        showMembers(state, judgement.effects ?? []);
        showCommands(state);
        showSlow(state);
        showLoad(state);
        showTables(state);
        showKeyspaces(state);
    }
}

// ---- asking ----------------------------------------------------------------------------------------------------------

/**
 * @param {string} path
 * @returns {Promise<any>}
 */
async function ask(path) {
    const response = await request(path);
    if (response.status === 401 || response.status === 403) {
        throw new Error(await response.text());
    }
    return response.ok ? response.json() : null;
}

/**
 * @param {State | null} state null if the node gave no metrics
 * @param {boolean} isServing
 */
function remember(state, isServing = false) {
    const now = Date.now();
    history.add(state, now, isServing);
    requestHistory.add(state && allRequests(state), now, isServing);
    tableHistory.add(state && {...state,
        commands: (state.table_requests ?? []).map((row) => ({...row, name: `${row.table} ${row.operation}`}))}, now);
    errorHistory.add(state && {...state,
        commands: Object.entries(state.errors).map(([name, calls]) => ({name, calls, failed: 0, buckets: []}))}, now);
}

/** @returns {Promise<boolean>} false: to ask again is of no use */
async function poll() {
    const began = Date.now();
    try {
        const state = /** @type {State | null} */ (await ask('/state.json'));
        if (state === null) {
            remember(null);
            known.answers = false;
            show();
            return true;
        }
        known.state = state;
        known.heard = Date.now();
        known.answers = true;
        setText(at('place'), `${state.node.address} · ${state.node.version}`);
        setText(at('clock'), `as of ${new Date().toLocaleTimeString('en-GB')}`);
        if (state.cluster === undefined) {
            remember(null);
        } else {
            remember(state, outageOf(state.cluster) === null && Date.now() - began < STALL_MS);
            known.ring = known.ring?.ring === state.ring ? known.ring : await ask('/ring.json');
        }
    } catch (error) {
        if (error instanceof Error && error.constructor === Error) {
            showJudgement({tone: 'unknown', sentence: 'You do not have access to this page.', advice: [error.message,
                'Reload the page to log in.']});
            return false;
        }
        remember(null);
        known.answers = false;
    }
    show();
    return true;
}

async function run() {
    const began = Date.now();
    if (await poll()) {
        setTimeout(run, Math.max(100, POLL_MS - (Date.now() - began)));
    }
}

void run();
