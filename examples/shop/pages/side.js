// One shop on a page: what is sold, a cart, wishes and the best-sellers. The page is made once and then only told what
// changes, so that nobody loses his place in it. What people type is put in as text, never as HTML.

import {goods} from './goods.js';

/**
 * @typedef {import('../shop.js').Shown} Shown
 * @typedef {Record<string, unknown>} Order
 * @typedef {{kind: string, count: number}[]} Pieces of one thing in the cart, by where they were put in
 */

const DOTS_MOST = 12;
const SALES = {
    'offered': 'Only one left.',
    'bought': 'It is yours.',
    'sold-out': 'Sold to another customer.',
    'unavailable': 'The stock is unreachable. Try again later.',
};

/**
 * @param {string} tag
 * @param {Record<string, string>} attributes
 * @param {(Node | string)[]} children
 */
export function make(tag, attributes = {}, ...children) {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes)) {
        element.setAttribute(name, value);
    }
    element.append(...children);
    return element;
}

/** @param {string} item */
export function picture(item) {
    const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
    const use = document.createElementNS('http://www.w3.org/2000/svg', 'use');
    use.setAttribute('href', `goods.svg#${item}`);
    svg.setAttribute('aria-hidden', 'true');
    svg.append(use);
    return svg;
}

/** @param {number} cents */
const money = (cents) => `€${(cents / 100).toFixed(2)}`;

/** @param {Element} element @param {string} text */
export function say(element, text) {
    if (element.textContent !== text) {
        element.textContent = text;
    }
}

/** @param {Pieces} pieces */
function dots(pieces) {
    const all = pieces.flatMap(({kind, count}) => Array.from({length: Math.max(0, count)}, () => kind));
    return all.slice(0, DOTS_MOST);
}

export class Side {
    /**
     * @param {Element} root
     * @param {string} title
     * @param {(order: Order) => void} send
     */
    constructor(root, title, send) {
        this.send = send;
        this.rows = new Map(goods.map(({id, name}) => [id, this.makeRow(id, name)]));
        this.knows = make('span', {class: 'knows'});
        this.empty = make('p', {class: 'empty'}, 'Your cart is empty.');
        this.total = make('output', {class: 'total'});
        this.gift = /** @type {HTMLInputElement} */ (make('input', {type: 'checkbox'}));
        this.note = /** @type {HTMLInputElement} */ (make('input', {type: 'text', maxlength: '60', placeholder: 'Your message'}));
        this.best = make('ol', {class: 'best'});
        this.said = make('code', {class: 'said'});
        this.sale = make('output');
        this.buy = make('button', {type: 'button'});
        this.buy.addEventListener('click', () => send({buy: this.sale.dataset.sale !== 'bought'}));
        this.gift.addEventListener('change', () => send({gift: this.gift.checked}));
        this.note.addEventListener('change', () => send({note: this.note.value}));
        root.append(
            make('h2', {}, title, this.knows),
            make('div', {class: 'shelf'}, ...goods.map((each) => this.makeGood(each))),
            make('h3', {}, 'Cart', this.total),
            this.empty,
            make('ul', {class: 'cart'}, ...[...this.rows.values()].map(({row}) => row)),
            make('div', {class: 'wishes'},
                make('label', {class: 'gift'}, this.gift, 'Wrap it as a gift'),
                make('label', {class: 'note'}, 'Card', this.note)),
            make('div', {class: 'last'}, picture('book'), make('p', {}, make('b', {}, 'First edition'), this.sale), this.buy),
            make('h3', {}, 'Best-sellers'),
            this.best,
            this.said,
        );
    }

    /** @param {{id: string, name: string, price: number}} good */
    makeGood({id, name, price}) {
        const button = make('button', {type: 'button', class: 'good', 'data-put': id, 'aria-label': `Add ${name} to the cart`},
            picture(id), make('span', {class: 'name'}, name), make('span', {class: 'price'}, money(price)));
        button.addEventListener('click', () => this.send({put: id}));
        return button;
    }

    /** @param {string} id @param {string} name */
    makeRow(id, name) {
        const pieces = make('span', {class: 'pieces', 'aria-hidden': 'true'});
        const count = make('output', {class: 'count', 'data-count': id});
        const less = make('button', {type: 'button', 'aria-label': `Remove one ${name}`}, '−');
        const more = make('button', {type: 'button', 'aria-label': `Add one ${name}`}, '+');
        less.addEventListener('click', () => this.send({take: id}));
        more.addEventListener('click', () => this.send({put: id}));
        const row = make('li', {hidden: ''}, picture(id), make('span', {class: 'name'}, name), pieces,
            make('span', {class: 'stepper'}, less, count, more));
        return {row, pieces, count};
    }

    /**
     * @param {Shown} shown
     * @param {(item: string) => Pieces} piecesOf
     */
    show({cart, wishes, best, said, sale}, piecesOf) {
        for (const [item, {row, pieces, count}] of this.rows) {
            row.hidden = !cart[item];
            say(count, String(cart[item] ?? 0));
            const kinds = dots(piecesOf(item));
            if (pieces.dataset.kinds !== kinds.join()) {
                pieces.dataset.kinds = kinds.join();
                pieces.replaceChildren(...kinds.map((kind) => make('i', {class: kind})));
            }
        }
        const cents = goods.reduce((sum, {id, price}) => sum + price * (cart[id] ?? 0), 0);
        /** @type {HTMLElement} */ (this.empty).hidden = cents > 0;
        say(this.total, cents > 0 ? money(cents) : '');
        this.gift.checked = wishes.gift === 'yes';
        if (document.activeElement !== this.note) {
            this.note.value = wishes.note ?? '';
        }
        this.sale.dataset.sale = sale;
        say(this.sale, SALES[sale]);
        say(this.buy, sale === 'bought' ? 'Return' : 'Buy');
        this.showBest(best);
        say(this.said, said);
    }

    /** @param {[string, number][]} best */
    showBest(best) {
        if (this.best.dataset.best === JSON.stringify(best)) {
            return;
        }
        this.best.dataset.best = JSON.stringify(best);
        this.best.replaceChildren(...best.map(([item, count]) => {
            const bar = make('meter', {min: '0', max: String(best[0][1]), value: String(count), 'aria-hidden': 'true'});
            return make('li', {}, make('span', {class: 'name'}, goods.find(({id}) => id === item)?.name ?? item), bar, String(count));
        }));
    }
}

/**
 * Asks again and again, and at once after an order. One that fails is said.
 * @param {(shown: any) => void} show
 * @param {(problem: string) => void} complain
 * @returns {(path: string, order: Order) => Promise<void>} sends an order
 */
export function follow(show, complain) {
    let latest = 0;
    /** @param {string} path @param {RequestInit} [options] */
    const ask = async (path, options) => {
        const number = ++latest;
        try {
            const answer = await fetch(path, options);
            if (!answer.ok) {
                throw new Error(await answer.text());
            }
            const shown = await answer.json();
            if (number === latest) { // or a later question has been asked, whose answer counts
                show(shown);
            }
            complain('');
        } catch (error) {
            complain(`The request failed: ${error instanceof Error ? error.message : error}`);
        }
    };
    const poll = async () => {
        await ask('shown');
        setTimeout(poll, 400);
    };
    poll();
    return (path, order) => ask(path, {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify(order)});
}
