/* Caches and sessions of npm as applications use them. Each line of input fills one, or clears it by its pattern, and
 * is answered with "done":
 *
 *     keyv|connect-redis fill|clear PORT COUNT */
"use strict";

const readline = require("node:readline");
const { createClient } = require("redis");

async function keyv(action, url, count) {
    const { default: Keyv } = await import("keyv");
    const { default: KeyvRedis } = await import("@keyv/redis");
    const cache = new Keyv({ store: new KeyvRedis(url), namespace: "keyv" });
    for (let number = 0; action === "fill" && number < count; number++) {
        await cache.set(`${number}`, "x");
    }
    if (action === "clear") {
        await cache.clear();
    }
    await cache.disconnect();
}

async function connectRedis(action, url, count) {
    const { RedisStore } = await import("connect-redis");
    const client = await createClient({ url }).connect();
    const store = new RedisStore({ client, prefix: "connect-redis:" });
    for (let number = 0; action === "fill" && number < count; number++) {
        await store.set(`${number}`, { cookie: {}, number });
    }
    if (action === "clear") {
        await store.clear();
    }
    await client.close();
}

async function main() {
    for await (const line of readline.createInterface({ input: process.stdin })) {
        const [library, action, port, count] = line.split(" ");
        await (library === "keyv" ? keyv : connectRedis)(action, `redis://127.0.0.1:${port}`, Number(count));
        console.log("done");
    }
}

main().catch((error) => {
    console.error(error);
    process.exit(1);
});
