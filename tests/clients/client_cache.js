// client_cache.js LIBRARY PORT PORT PORT PORT: reads through the first node, and writes through the others. It prints
// "kill" when the last node should die.
"use strict";

const assert = require("node:assert");
const { setTimeout: sleep } = require("node:timers/promises");
const { createClient } = require(process.argv[2]);

const KEYS = Array.from({ length: 60 }, (_, number) => number);
const ignore = () => {};

function connect(port, options = {}) {
    const socket = { host: "127.0.0.1", port: Number(port), reconnectStrategy: false };
    return createClient({ socket, RESP: 3, ...options }).on("error", ignore).connect();
}

const read = (client, key) => (key % 2 ? client.get(`k:${key}`) : client.hGet(`k:${key}`, "field"));
const write = (client, key, value) => (key % 2 ? client.set(`k:${key}`, value) : client.hSet(`k:${key}`, "field", value));

// Each read races with a write of its key.
async function race(reader, writers, round) {
    let written = 0;
    for (const key of KEYS) {
        const writer = writers[(key + round) % writers.length];
        await Promise.allSettled([write(writer, key, `${round}a`), read(reader, key)]);
        await Promise.allSettled([read(reader, key), write(writer, key, `${round}b`).then(() => written++)]);
    }
    assert(written > 0);
}

// Only a pass that the cache answers in full counts.
async function expectCurrentCache(reader, witness) {
    const deadline = Date.now() + 60000;
    const readAll = (client) => Promise.all(KEYS.map((key) => read(client, key)));
    for (;;) {
        try {
            const hits = reader.clientSideCache.stats().hitCount;
            assert.deepStrictEqual(await readAll(reader), await readAll(witness));
            assert.strictEqual(reader.clientSideCache.stats().hitCount - hits, KEYS.length);
            return;
        } catch (error) {
            if (Date.now() > deadline) {
                throw error;
            }
            await sleep(50);
        }
    }
}

async function expectOwnWrites(client) {
    const values = new Set();
    for (const key of KEYS) {
        await write(client, key, "own").then(() => read(client, key)).then((value) => values.add(value), ignore);
    }
    assert.deepStrictEqual([...values], ["own"]);
}

async function main() {
    const [port, ...others] = process.argv.slice(3);
    const reader = await connect(port, { clientSideCache: { ttl: 0, maxEntries: 0 } });
    const writers = await Promise.all(others.map((other) => connect(other)));
    await expectCurrentCache(reader, writers[0]);
    await expectOwnWrites(reader);
    for (let round = 0; round < 6; round++) {
        if (round === 3) {
            console.log("kill");
        }
        await race(reader, writers, round);
        await expectCurrentCache(reader, writers[0]);
    }
    assert(!writers[2].isReady);
    console.log(`${reader.clientSideCache.stats().hitCount} hits, and no stale value`);
    process.exit(0);
}

main();
