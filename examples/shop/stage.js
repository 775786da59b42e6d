#!/usr/bin/env node
// One shop in two cities, and a switch that cuts the network between them: `make shop`, or, with gramme in the PATH,
//
//     npm install
//     node stage.js [--port 8000] [--redis-port 7101]
//
// Each city has three nodes of Gramme and a web server (shop.js) that asks one of them. The page at PORT shows both sides
// next to each other; PORT+1 and PORT+2 are the two shops, each alone.

import http from 'node:http';
import {parseArgs} from 'node:util';
import {Cities} from './cities.js';
import {Shop, serveShop} from './shop.js';
import {listen, readJson, sendPage, serve} from './web.js';

/**
 * @typedef {import('./shop.js').Shown} Shown
 * @typedef {{left: Shown, right: Shown}} Both
 * @typedef {'together' | 'cut' | 'healing'} Phase
 */

const HEALING_SHOWN_MS = 1300; // it is often over sooner than anybody could see it

class Stage {
    /** @param {Cities} cities @param {{left: Shop, right: Shop}} shops */
    constructor(cities, shops) {
        this.cities = cities;
        this.shops = shops;
        /** @type {Phase} */
        this.phase = 'together';
        /** @type {Both | undefined} */
        this.before = undefined; // what both showed when the network was cut
        /** @type {Both | undefined} */
        this.apart = undefined; // and when it was healed
        this.healed = 0;
    }

    async both() {
        const [left, right] = await Promise.all([this.shops.left.show(), this.shops.right.show()]);
        return {left, right};
    }

    async show() {
        const [both, links] = await Promise.all([this.both(), this.cities.links()]);
        const isSeen = this.phase === 'healing' && Date.now() - this.healed > HEALING_SHOWN_MS;
        if (isSeen && areOne(both) && links.every((link) => link['lag-ms'] === 0)) {
            this.phase = 'together';
        }
        return {...both, links, phase: this.phase, before: this.before, apart: this.apart};
    }

    async cut() {
        if (this.phase !== 'cut') {
            this.before = await this.both();
            this.apart = undefined;
            await this.cities.network('separate');
            this.phase = 'cut';
        }
    }

    async heal() {
        if (this.phase === 'cut') {
            this.apart = await this.both();
            await this.cities.network('heal');
            this.phase = 'healing';
            this.healed = Date.now();
        }
    }

    /** @param {string | undefined} path @param {Record<string, unknown>} order */
    async obey(path, order) {
        switch (path) {
            case '/left':
                return this.shops.left.obey(order);
            case '/right':
                return this.shops.right.obey(order);
            case '/network':
                await (order.cut === true ? this.cut() : this.heal());
                return true;
            default:
                return false;
        }
    }
}

/** @param {Both} both */
function areOne({left, right}) {
    const told = (/** @type {Shown} */ {cart, wishes, best}) => JSON.stringify([Object.entries(cart).sort(), Object.entries(wishes).sort(), best]);
    return told(left) === told(right);
}

/** @param {Stage} stage */
function serveStage(stage) {
    return http.createServer(serve(async (request, response) => {
        if (request.method === 'POST') {
            response.statusCode = (await stage.obey(request.url, await readJson(request))) ? 200 : 400;
        } else if (request.url !== '/shown') {
            return sendPage(request.url === '/' ? '/both.html' : request.url, response);
        }
        response.setHeader('Content-Type', 'application/json').end(JSON.stringify(await stage.show()));
    }));
}

const {values} = parseArgs({options: {
    port: {type: 'string', default: '8000'},
    'redis-port': {type: 'string', default: '7101'},
}});
const port = Number(values.port);
const cities = new Cities(process.env.GRAMME || 'gramme', Number(values['redis-port']));
await cities.ready().catch((error) => {
    console.error(`shop: ${error.message}`);
    process.exit(1);
});
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP'])) {
    process.once(signal, () => cities.stop(signal === 'SIGINT').then(() => process.exit(0)));
}
const [left, right] = [new Shop(cities.west), new Shop(cities.east)];
const ports = [];
for (const [at, server] of [serveStage(new Stage(cities, {left, right})), serveShop(left), serveShop(right)].entries()) {
    // The status pages of `make run` use ports from 8001 on, so a page whose port is taken gets any free one.
    ports.push(await listen(server, port && port + at).catch(() => listen(server, 0)));
}
console.log(`both cities together: http://127.0.0.1:${ports[0]}/`);
console.log(`each city alone:      http://127.0.0.1:${ports[1]}/  and  http://127.0.0.1:${ports[2]}/`);
console.log('Press Ctrl-C to stop the shop and delete its data.');
