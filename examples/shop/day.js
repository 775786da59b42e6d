#!/usr/bin/env node
// A day at the shop, as fast as this machine can: `make shop-day`. Amazon told of more than three million checkouts on one
// day, and of hundreds of thousands of sessions alive at once (DeCandia et al., section 6). Here each customer has a session
// and a cart, and for each checkout the shop looks at the session, puts a thing into the cart, and counts the order. On
// the way a node is killed, and comes back. At the end every cart must hold what was put into it.
//
//     node day.js [--quick] [--checkouts N] [--customers N] [--redis-port P]
//
// An addition whose answer was lost with the node may have been made or not: the cart may have it, and nothing else.

import {appendFile} from 'node:fs/promises';
import os from 'node:os';
import {parseArgs} from 'node:util';
import {Redis} from 'ioredis';
import {Cluster} from './cluster.js';
import {goods} from './pages/goods.js';

const {values} = parseArgs({options: {
    quick: {type: 'boolean', default: false},
    checkouts: {type: 'string'},
    customers: {type: 'string'},
    'redis-port': {type: 'string', default: '7101'},
}});
const CHECKOUTS = Number(values.checkouts ?? (values.quick ? 3000 : 3_000_000));
const CUSTOMERS = Number(values.customers ?? (values.quick ? 300 : 300_000));
const FIELDS = [...goods.map(({id}) => id), 'orders'];
const ORDERS = FIELDS.length - 1;
const AT_ONCE = 300; // customers who are being served
const VICTIM = 2; // the index of the node that is killed
const KILLED_AT = 0.3; // of the day
const BACK_AT = 0.5;
const SESSION_S = 86400;
const TRY_AGAIN_MS = 20;
const GIVE_UP_MS = 30000;
const BUCKETS_AN_OCTAVE = 16;
// What the paper tells of Dynamo in the same terms: section 6.1 with figure 4, and table 2 in section 6.4.
const DYNAMO = [
    ['Dynamo, December 2006', '~20', '~200', '~20', '~200'],
    ['Dynamo, 24 hours, through a load balancer', '3.9', '68.9', '4.0', '68.5'],
    ['Dynamo, 24 hours, clients that know the ring', '1.6', '30.4', '1.9', '30.4'],
];

/** Times, each to a twentieth of itself. */
class Times {
    constructor() {
        this.buckets = new Uint32Array(40 * BUCKETS_AN_OCTAVE);
        this.count = 0;
        this.sum = 0;
    }

    /** @param {number} ms */
    add(ms) {
        this.buckets[Math.max(0, Math.round(Math.log2(ms * 1000) * BUCKETS_AN_OCTAVE))]++;
        this.count++;
        this.sum += ms;
    }

    average() {
        return this.sum / this.count;
    }

    /** @param {number} share */
    percentile(share) {
        let left = this.count * share;
        const at = this.buckets.findIndex((count) => (left -= count) <= 0);
        return 2 ** (at / BUCKETS_AN_OCTAVE) / 1000;
    }
}

/**
 * Nothing was done: the node said so, or the command did not leave this program.
 * @param {Error} error
 */
function isRefusal({name, message}) {
    return name === 'ReplyError' ? !message.startsWith('INDOUBT') : message.startsWith("Stream isn't writeable");
}

class Nodes extends Cluster {
    /** They share this machine with each other and with this program: more threads than processors only cost. */
    async configure() {
        const threads = Math.max(1, Math.floor(os.availableParallelism() / (this.ports.length + 1)));
        await Promise.all(this.ports.map((_, at) => appendFile(this.path(at), `shards ${threads}\n`)));
    }
}

class Day {
    /** @param {Cluster} cluster */
    constructor(cluster) {
        this.clients = cluster.ports.map((port) => new Redis(port, {
            // A command whose connection ends is not sent again behind our back: it may have been done.
            autoResendUnfulfilledCommands: false, enableOfflineQueue: false, maxRetriesPerRequest: 0,
            enableAutoPipelining: true, retryStrategy: () => 200,
        }));
        for (const client of this.clients) {
            client.on('error', () => {}); // who is served there is served elsewhere
        }
        this.sure = new Uint16Array(CUSTOMERS * FIELDS.length); // additions that were confirmed
        this.unsure = new Uint16Array(CUSTOMERS * FIELDS.length);
        this.reads = new Times();
        this.writes = new Times();
        this.done = 0;
        this.again = 0;
        this.inDoubt = 0;
        this.bystanderErrors = 0; // of requests to the nodes that stay up
        this.turn = 0;
    }

    async open() {
        await Promise.all(this.clients.map((client) => new Promise((resolve) => client.once('ready', resolve))));
    }

    /** A connection to any node that is there. */
    client() {
        const ready = this.clients.filter(({status}) => status === 'ready');
        return ready[this.turn++ % ready.length];
    }

    /**
     * Until it is done; undefined when nobody knows whether it is.
     * @param {string} command @param {(string | number)[]} words
     */
    async ask(command, ...words) {
        const began = performance.now();
        for (;;) {
            const client = this.client();
            try {
                if (client) {
                    const reply = await client.call(command, ...words);
                    (command === 'GET' ? this.reads : this.writes).add(performance.now() - began);
                    return reply;
                }
            } catch (error) {
                this.bystanderErrors += client === this.clients[VICTIM] ? 0 : 1;
                if (command === 'HINCRBY' && !isRefusal(/** @type {Error} */ (error))) {
                    this.inDoubt++;
                    return undefined;
                }
            }
            if (performance.now() - began > GIVE_UP_MS) {
                throw new Error(`${command} ${words.join(' ')} kept failing for ${GIVE_UP_MS / 1000} s`);
            }
            this.again++;
            await new Promise((resolve) => setTimeout(resolve, TRY_AGAIN_MS));
        }
    }

    /** @param {number} customer @param {number} field */
    async add(customer, field) {
        const reply = await this.ask('HINCRBY', `cart:${customer}`, FIELDS[field], 1);
        (reply === undefined ? this.unsure : this.sure)[customer * FIELDS.length + field]++;
    }

    /** @param {number} number */
    async checkOut(number) {
        const customer = number % CUSTOMERS;
        if ((await this.ask('GET', `session:${customer}`)) !== String(customer)) {
            throw new Error(`customer ${customer} is logged out`);
        }
        await this.add(customer, (number * 7 + Math.floor(number / CUSTOMERS)) % ORDERS);
        await this.add(customer, ORDERS);
        this.done++;
    }

    /** How a cart differs from what was put into it; '' when it doesn't. @param {number} customer */
    async differs(customer) {
        const found = /** @type {string[]} */ (await this.ask('HGETALL', `cart:${customer}`));
        const counts = new Map(found.flatMap((name, at) => (at % 2 === 0 ? [[name, Number(found[at + 1])]] : [])));
        const wrong = FIELDS.filter((name, field) => {
            const sure = this.sure[customer * FIELDS.length + field];
            const count = counts.get(name) ?? 0;
            return count < sure || count > sure + this.unsure[customer * FIELDS.length + field];
        });
        return wrong.map((name) => `cart:${customer} has ${counts.get(name) ?? 0} ${name}`).join(', ');
    }

    close() {
        for (const client of this.clients) {
            client.disconnect();
        }
    }
}

/**
 * So many at once, each with the next number.
 * @param {number} count
 * @param {(number: number) => Promise<unknown>} work
 */
async function each(count, work) {
    let next = 0;
    await Promise.all(Array.from({length: AT_ONCE}, async () => {
        while (next < count) {
            await work(next++);
        }
    }));
}

/** @param {number} number */
const told = (number) => Math.round(number).toLocaleString('en');

/** @param {Cluster} cluster @param {Day} day */
async function killOneOnTheWay(cluster, day) {
    const until = async (/** @type {number} */ share) => {
        while (day.done < CHECKOUTS * share) {
            await new Promise((resolve) => setTimeout(resolve, 5));
        }
    };
    await until(KILLED_AT);
    await cluster.kill(VICTIM);
    console.log(`node 3 was killed after ${told(day.done)} checkouts`);
    await until(BACK_AT);
    await cluster.startNode(VICTIM);
    console.log(`node 3 was restarted after ${told(day.done)} checkouts`);
}

/** @param {Day} day @param {number} began */
function progress(day, began) {
    const seconds = (performance.now() - began) / 1000;
    return `${told(day.done)} checkouts in ${seconds.toFixed(0)} s, ${told(day.done / seconds)} per second; ` +
        `${told(day.again)} requests retried, ${told(day.inDoubt)} in doubt`;
}

/** @param {Day} day */
function compare({reads, writes}) {
    const here = [reads, writes].flatMap((times) => [times.average(), times.percentile(0.999)]);
    const rows = [['this run', ...here.map((ms) => ms.toFixed(1))], ...DYNAMO];
    const columns = ['ms', 'read: average', '99.9 %', 'write: average', '99.9 %'];
    return [columns, ...rows].map(([name, ...cells]) =>
        name.padEnd(46) + cells.map((cell, at) => cell.padStart(columns[at + 1].length + 2)).join('')).join('\n');
}

/** @param {Cluster} cluster @param {Day} day */
async function live(cluster, day) {
    await day.open();
    await each(CUSTOMERS, (customer) => day.ask('SET', `session:${customer}`, customer, 'EX', SESSION_S));
    console.log(`${told(CUSTOMERS)} customers are logged in`);
    day.reads = new Times();
    day.writes = new Times();
    day.again = 0;
    const began = performance.now();
    const telling = setInterval(() => console.log(`${Math.floor((day.done / CHECKOUTS) * 100)} %: ${progress(day, began)}`), 5000);
    await Promise.all([each(CHECKOUTS, (number) => day.checkOut(number)), killOneOnTheWay(cluster, day)])
        .finally(() => clearInterval(telling));
    console.log(`${progress(day, began)}\n\n${compare(day)}\n\nchecking every cart ...`);
    await cluster.until((figures) => figures.every(({reaches, keeps}) => reaches === cluster.ports.length && keeps === 0));
    /** @type {string[]} */
    const wrong = [];
    await each(CUSTOMERS, async (customer) => {
        const isLoggedIn = (await day.ask('GET', `session:${customer}`)) === String(customer);
        wrong.push(...[isLoggedIn ? '' : `session:${customer} is gone`, await day.differs(customer)].filter(Boolean));
    });
    console.log(wrong.length === 0 ? `all ${told(CUSTOMERS)} carts and sessions are correct`
        : `${told(wrong.length)} are wrong:\n${wrong.slice(0, 10).join('\n')}`);
    console.log(`the nodes that stayed up gave their shoppers ${told(day.bystanderErrors)} errors`);
    return wrong.length === 0 && day.bystanderErrors === 0;
}

const cluster = new Nodes(process.env.GRAMME || 'gramme', 3, Number(values['redis-port']));
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP'])) {
    process.once(signal, () => cluster.stop().then(() => process.exit(1)));
}
/** @type {Day | undefined} */
let day;
try {
    await cluster.start();
    day = new Day(cluster);
    process.exitCode = (await live(cluster, day)) ? 0 : 1;
} catch (error) {
    console.error(`shop-day: ${error instanceof Error ? error.message : error}`);
    process.exitCode = 1;
} finally {
    day?.close();
    await cluster.stop();
}
