// Both shops next to each other, the network between them, and what happened when they met again.

import {goods} from './goods.js';
import {Side, follow, make, picture, say} from './side.js';

/**
 * @typedef {import('./side.js').Shown} Shown
 * @typedef {'left' | 'right'} Place
 * @typedef {{left: Shown, right: Shown}} Both
 * @typedef {Both & {phase: 'together' | 'cut' | 'healing', before?: Both, apart?: Both,
 *     links: import('../cities.js').Link[]}} Stage
 */

const one = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (document.querySelector(selector));
const places = /** @type {Place[]} */ (['left', 'right']);
const toggle = /** @type {HTMLButtonElement} */ (one('#switch'));

/** @param {Shown | undefined} shown @param {string} item */
const countIn = (shown, item) => shown?.cart[item] ?? 0;

/** @param {Shown} shown */
const told = ({cart, wishes}) => JSON.stringify([Object.entries(cart).sort(), Object.entries(wishes).sort()]);

/**
 * Where the pieces of a thing in a cart come from: those that were there before the cut are nobody's, the others have the
 * colour of their side. What came after the healing is nobody's again.
 * @param {Stage} stage
 * @param {Place} place
 * @param {string} item
 */
function piecesOf({phase, before, apart, ...both}, place, item) {
    const count = countIn(both[place], item);
    const then = phase === 'cut' ? both : apart;
    const seen = phase === 'cut' ? [place] : places;
    const first = Math.min(count, countIn(before?.[place], item));
    let left = count - first;
    const pieces = [{kind: 'before', count: then ? first : count}];
    for (const each of then ? seen : []) {
        const added = Math.min(left, Math.max(0, countIn(then?.[each], item) - countIn(before?.[each], item)));
        pieces.push({kind: each, count: added});
        left -= added;
    }
    return then ? [...pieces, {kind: 'before', count: left}] : pieces;
}

/** @param {Stage} stage */
function storyOf({phase, before, apart, left, right}) {
    if (phase === 'cut') {
        const changed = places.filter((place) => before && told({left, right}[place]) !== told(before[place]));
        return [
            'The two cities cannot reach each other, but both keep selling. Add something to each cart.',
            'Only one city saw that change. Now add something to the other cart.',
            'The two carts now differ. Heal the network to see them merge.',
        ][changed.length];
    }
    if (phase === 'healing') {
        return 'The two cities are sending each other the changes that they missed…';
    }
    if (apart) {
        return 'The carts have merged, with everything that was added in either city.';
    }
    return Object.keys(left.cart).length === 0
        ? 'You are in New York and share a cart with a friend in Dublin. Add something to it in either city.'
        : 'Both show the same cart. Now split the network between them.';
}

/** @param {number} before @param {number} then */
function change(before, then) {
    if (then === before) {
        return '';
    }
    return then === 0 ? 'removed' : `${then > before ? '+' : '−'}${Math.abs(then - before)}`;
}

/** What differed when they met: a row for each thing. @param {Stage} stage */
function rowsOf({before, apart, left}) {
    if (!before || !apart) {
        return [];
    }
    const rows = goods.filter(({id}) => places.some((place) => countIn(apart[place], id) !== countIn(before[place], id)))
        .map(({id, name}) => [name, String(countIn(before.left, id)),
            ...places.map((place) => change(countIn(before.left, id), countIn(apart[place], id))), String(countIn(left, id)), id]);
    for (const [wish, name] of [['gift', 'Gift'], ['note', 'Card']]) {
        const was = before.left.wishes[wish] ?? '';
        const said = places.map((place) => apart[place].wishes[wish] ?? '');
        if (said.some((value) => value !== was)) {
            rows.push([name, was, ...said.map((value) => (value === was ? '' : value || '(none)')), left.wishes[wish] ?? '', '']);
        }
    }
    return rows;
}

/** @param {string[][]} rows */
function ruleOf(rows) {
    const rules = [];
    if (rows.some(([, , left, right, , id]) => id && left.startsWith('+') && right.startsWith('+'))) {
        rules.push('Additions from both sides are summed.');
    }
    if (rows.some(([, , left, right]) => (left === 'removed' && right) || (right === 'removed' && left))) {
        rules.push('If one side removes an item while the other adds more, the added ones stay.');
    }
    if (rows.some(([, , left, right, , id]) => !id && left && right)) {
        rules.push('If both sides change the same field, the later change wins.');
    }
    return rules.join(' ') || 'Both sides now have every change.';
}

/**
 * How many changes one side has made that the other can't know yet.
 * @param {Stage} stage
 * @param {Place} place
 */
function newsOf({phase, before, apart, ...both}, place) {
    const now = phase === 'cut' ? both : phase === 'healing' ? apart : undefined;
    return now && before ? now[place].changes - before[place].changes : 0;
}

/** @param {Stage} stage */
function showMeeting(stage) {
    const meeting = one('#meeting');
    const rows = stage.phase === 'together' ? rowsOf(stage) : [];
    const text = JSON.stringify(rows);
    meeting.hidden = rows.length === 0;
    if (meeting.dataset.rows === text) {
        return;
    }
    meeting.dataset.rows = text;
    one('#meeting tbody').replaceChildren(...rows.map(([name, before, left, right, now, id]) => make('tr', {class: id ? '' : 'words'},
        make('th', {scope: 'row'}, id ? picture(id) : make('span'), name), make('td', {}, before),
        make('td', {class: 'left'}, left), make('td', {class: 'right'}, right), make('td', {class: 'now'}, now))));
    say(one('#rule'), ruleOf(rows));
}

/** The cluster's own measurements of the link. @param {Stage} stage */
function distanceOf({phase, links}) {
    const roundTripUs = links[0]['round-trip-us'];
    const lagSeconds = Math.floor(Math.max(...links.map((link) => link['lag-ms'] ?? 0)) / 1000);
    if (phase === 'cut') {
        return lagSeconds > 0 ? `The oldest change has waited ${lagSeconds} s` : 'No connection';
    }
    return roundTripUs === null ? 'Connecting…' : `${Math.round(roundTripUs / 1000)} ms there and back`;
}

/** @param {Stage} stage */
function show(stage) {
    document.body.dataset.phase = stage.phase;
    say(one('#story'), storyOf(stage));
    say(toggle, stage.phase === 'cut' ? 'Heal the network' : 'Split the network');
    say(one('#distance'), distanceOf(stage));
    toggle.disabled = stage.phase === 'healing';
    for (const [at, place] of places.entries()) {
        const news = newsOf(stage, place);
        const missed = newsOf(stage, places[1 - at]);
        one(`.letters.${place}`).classList.toggle('some', news > 0);
        say(one(`.letters.${place} text`), String(news));
        const saved = stage[place].changes === 0 ? '' : `saved in ${Math.ceil(stage[place].tookMs)} ms`;
        say(sides[place].knows, missed === 0 ? saved : `${missed} ${missed === 1 ? 'change' : 'changes'} behind`);
        sides[place].show(stage[place], (item) => piecesOf(stage, place, item));
    }
    showMeeting(stage);
}

const send = follow(show, (text) => say(one('#problem'), text));
const sides = {
    left: new Side(one('.side.left'), 'New York', (order) => send('left', order)),
    right: new Side(one('.side.right'), 'Dublin', (order) => send('right', order)),
};
toggle.addEventListener('click', () => send('network', {cut: document.body.dataset.phase !== 'cut'}));
