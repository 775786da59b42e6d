#!/usr/bin/env node
// A small web shop that keeps all it knows in Redis: carts and wishes are hashes, the best-sellers a sorted set. It was
// written for Redis, and knows nothing of clusters, sides or cuts: those are stage.js's business.
//
//     npm install
//     REDIS_URL=redis://127.0.0.1:7001 node shop.js [PORT]
//
// What makes it safe to run on both sides of a cut is how it changes things: it says "one more" (HINCRBY, ZINCRBY) and
// never "now there are three", for it can't know what somebody else is putting into the same cart.
//
// The last first edition must not be sold twice, so its key belongs in a linearizable keyspace (cities.js).

import {randomUUID} from 'node:crypto';
import http from 'node:http';
import {pathToFileURL} from 'node:url';
import {Redis} from 'ioredis';
import {goods} from './pages/goods.js';
import {listen, readJson, serve, sendPage} from './web.js';

/**
 * What this customer has last heard about the first edition.
 * @typedef {'offered' | 'bought' | 'sold-out' | 'unavailable'} Sale
 *
 * What the shop shows.
 * @typedef {{cart: Record<string, number>, wishes: Record<string, string>, best: [string, number][],
 *     said: string, tookMs: number, changes: number, sale: Sale}} Shown
 */

const CART = 'cart:1'; // a real shop has one for each customer
const WISHES = 'wishes:1';
const BEST = 'best-sellers';
const LAST_COPY = 'stock:first-edition'; // names its buyer, once it is sold
const NOTE_MOST = 60;

const isSold = (/** @type {unknown} */ item) => goods.some(({id}) => id === item);

export class Shop {
    /** @param {Redis} redis */
    constructor(redis) {
        this.redis = redis;
        this.said = ''; // the last command that changed something
        this.tookMs = 0;
        this.changes = 0; // how many commands changed something
        this.customer = randomUUID();
        // A sale can wait for another city, and would hold up the cart's commands on a shared connection.
        this.stock = redis.duplicate().on('error', () => {});
        /** @type {Sale} */
        this.sale = 'offered';
    }

    /** @param {string} command @param {(string | number)[]} words */
    async change(command, ...words) {
        const began = performance.now();
        await this.redis.call(command, ...words);
        this.tookMs = performance.now() - began;
        this.changes++;
        this.said = [command, ...words].map((word) => (/^[\w:-]+$/.test(String(word)) ? word : JSON.stringify(word))).join(' ');
    }

    /** @returns {Promise<Shown>} */
    async show() {
        const [cart, wishes, best] = await Promise.all([
            this.redis.hgetall(CART),
            this.redis.hgetall(WISHES),
            this.redis.zrevrange(BEST, 0, 2, 'WITHSCORES'),
        ]);
        // Below one: the same piece was taken out on two sides at once.
        const pieces = Object.entries(cart).map(([item, count]) => /** @type {const} */ ([item, Number(count)]));
        return {
            cart: Object.fromEntries(pieces.filter(([item, count]) => isSold(item) && count > 0)),
            wishes,
            best: best.flatMap((item, at) => (at % 2 === 0 ? [[item, Number(best[at + 1])]] : [])),
            said: this.said,
            tookMs: this.tookMs,
            changes: this.changes,
            sale: this.sale,
        };
    }

    /** @param {string} item */
    async put(item) {
        await this.change('HINCRBY', CART, item, 1);
        await this.redis.zincrby(BEST, 1, item);
    }

    /** @param {string} item */
    async take(item) {
        if (Number(await this.redis.hget(CART, item)) > 1) {
            await this.change('HINCRBY', CART, item, -1);
        } else {
            await this.change('HDEL', CART, item);
        }
    }

    /** @param {string} name @param {string} value */
    async wish(name, value) {
        await this.change('HSET', WISHES, name, value);
    }

    /** It is safe to repeat: if an attempt in doubt has succeeded, the next one finds this customer's name. */
    async buy() {
        try {
            const buyer = await this.stock.set(LAST_COPY, this.customer, 'NX', 'GET');
            this.sale = buyer === null || buyer === this.customer ? 'bought' : 'sold-out';
        } catch {
            this.sale = 'unavailable';
        }
    }

    async giveBack() {
        this.sale = await this.stock.call('DELEX', LAST_COPY, 'IFEQ', this.customer)
            .then(() => /** @type {const} */ ('offered'), () => /** @type {const} */ ('unavailable'));
    }

    /**
     * What the buttons of the page ask for. False: there is no such thing.
     * @param {Record<string, unknown>} order
     */
    async obey({put, take, gift, note, buy}) {
        if (typeof put === 'string' && isSold(put)) {
            await this.put(put);
        } else if (typeof take === 'string' && isSold(take)) {
            await this.take(take);
        } else if (typeof gift === 'boolean') {
            await this.wish('gift', gift ? 'yes' : 'no');
        } else if (typeof note === 'string') {
            await this.wish('note', note.slice(0, NOTE_MOST));
        } else if (typeof buy === 'boolean') {
            await (buy ? this.buy() : this.giveBack());
        } else {
            return false;
        }
        return true;
    }
}

/** @param {Shop} shop */
export function serveShop(shop) {
    return http.createServer(serve(async (request, response) => {
        if (request.method === 'POST') {
            response.statusCode = (await shop.obey(await readJson(request))) ? 200 : 400;
        } else if (request.url !== '/shown') {
            return sendPage(request.url === '/' ? '/alone.html' : request.url, response);
        }
        response.setHeader('Content-Type', 'application/json').end(JSON.stringify(await shop.show()));
    }));
}

if (process.argv[1] && import.meta.url === pathToFileURL(process.argv[1]).href) {
    const redis = new Redis(process.env.REDIS_URL || 'redis://127.0.0.1:6379', {commandTimeout: 5000});
    redis.on('error', (error) => console.error(`redis: ${error.message}`)); // it connects again by itself
    console.log(`http://127.0.0.1:${await listen(serveShop(new Shop(redis)), Number(process.argv[2] || 8000))}/`);
}
