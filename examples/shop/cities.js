// Two cities 80 ms apart, each a region of three nodes, run by `gramme dev` in a folder that is deleted at the end.

import {execFile, spawn} from 'node:child_process';
import {mkdtempSync} from 'node:fs';
import {rm} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import path from 'node:path';
import {createInterface} from 'node:readline';
import {setTimeout as sleep} from 'node:timers/promises';
import {promisify} from 'node:util';
import {Redis} from 'ioredis';

/**
 * The replication from one city to the other, as in `gramme cluster status --json`. Null stands for unknown.
 * @typedef {{from: string, 'round-trip-us': number | null, 'lag-ms': number | null}} Link
 */

const NODES_PER_CITY = 3;
const STOCK_ATTEMPTS = 20;

/** @param {number} port */
function connect(port) {
    // A failed request reports the error to the page.
    return new Redis(port, {lazyConnect: true, commandTimeout: 5000}).on('error', () => {});
}

export class Cities {
    /** @param {string} program the path of gramme @param {number} port the first node's client port */
    constructor(program, port) {
        this.program = program;
        this.folder = mkdtempSync(path.join(tmpdir(), 'gramme-shop-'));
        this.east = connect(port);
        this.west = connect(port + NODES_PER_CITY);
        this.process = spawn(program, ['dev', '--regions', '2', '--delay', '80ms', '--nodes', String(NODES_PER_CITY),
            '--base-port', String(port), '--data', this.folder], {stdio: ['ignore', 'pipe', 'inherit']});
        this.process.on('error', (error) => console.error(`shop: ${error.message}`));
        this.exited = new Promise((resolve) => {
            this.process.on('close', resolve);
        });
    }

    async ready() {
        for await (const line of createInterface({input: this.process.stdout})) {
            if (line === 'ready') {
                return this.createStock();
            }
        }
        await this.stop();
        throw new Error('the nodes did not start');
    }

    /** The command needs every node and takes some seconds. Repeating it finishes an attempt that was interrupted. */
    async createStock() {
        for (let attempt = 1; ; attempt++) {
            try {
                await this.east.call('GRAMME.KEYSPACE', 'SET', 'stock:', 'consistency', 'linearizable', 'home-region', 'east');
                return;
            } catch (error) {
                if (attempt === STOCK_ATTEMPTS) {
                    await this.stop();
                    throw error;
                }
                await sleep(500);
            }
        }
    }

    /** @param {'separate' | 'heal'} action */
    async network(action) {
        await promisify(execFile)(this.program, ['dev', action, '--data', this.folder]);
    }

    /** @returns {Promise<Link[]>} what each city knows of its own writes */
    links() {
        return Promise.all([this.west, this.east].map(async (redis) => {
            /** @type {{region: string, 'region-links': Link[]}} */
            const status = JSON.parse(String(await redis.call('GRAMME.MEMBERS')));
            return status['region-links'].filter(({from}) => from === status.region)[0];
        }));
    }

    /** @param {boolean} isSignalled Ctrl-C has reached `gramme dev` too, and a second signal would kill its nodes */
    async stop(isSignalled = false) {
        this.east.disconnect();
        this.west.disconnect();
        const timer = setTimeout(() => this.process.kill(), isSignalled ? 5000 : 0);
        await this.exited;
        clearTimeout(timer);
        await rm(this.folder, {recursive: true, force: true});
    }
}
