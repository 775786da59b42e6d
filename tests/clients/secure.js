'use strict';
// The clients of npm by TLS: each sets, gets and listens. Prints the names of those that did, and what the others met.
// Usage: secure.js PORT AUTHORITY-FILE

const fs = require('fs');

const port = Number(process.argv[2]);
const tls = { ca: fs.readFileSync(process.argv[3]) };
const VALUE = 'x'.repeat(100000);

async function check(client, listener, name) {
    const heard = new Promise((resolve) => {
        if (listener.psubscribe && !listener.sSubscribe) {
            listener.on('message', (channel, message) => resolve(message));
        } else {
            listener.subscribe(name, resolve);
        }
    });
    if (listener.psubscribe && !listener.sSubscribe) {
        await listener.subscribe(name);
    }
    await client.set(name, VALUE);
    if ((await client.get(name)) !== VALUE) {
        throw new Error('another value');
    }
    const many = await Promise.all(Array.from({ length: 500 }, () => client.incr(`${name}:n`)));
    if (many[499] !== 500) {
        throw new Error(`counted to ${many[499]}`);
    }
    await client.publish(name, 'word');
    if ((await heard) !== 'word') {
        throw new Error('another word');
    }
}

async function throughIoredis(library) {
    const Redis = require(library);
    const clients = [0, 1].map(() => new Redis({ host: '127.0.0.1', port, tls }));
    clients.forEach((client) => client.on('error', () => {}));
    await check(...clients, library);
    clients.forEach((client) => client.disconnect());
}

async function throughNodeRedis(library) {
    const { createClient } = require(library);
    const clients = [0, 1].map(() => createClient({ url: `rediss://127.0.0.1:${port}`, socket: tls }));
    clients.forEach((client) => client.on('error', () => {}));
    await Promise.all(clients.map((client) => client.connect()));
    await check(...clients, library);
    clients.forEach((client) => (client.destroy ? client.destroy() : client.disconnect()));
}

async function main() {
    const rows = [...['ioredis', 'ioredis-5', 'iovalkey'].map((library) => [library, throughIoredis]),
        ...['redis', 'redis-4', 'redis-5'].map((library) => [library, throughNodeRedis])];
    for (const [library, through] of rows) {
        try {
            await through(library);
            console.log(`${library}: ok`);
        } catch (error) {
            console.log(`${library}: ${error.message}`);
        }
    }
    process.exit(0);
}

main();
