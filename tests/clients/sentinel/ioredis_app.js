'use strict';
// Writes through ioredis' Sentinel client; test_sentinel.py describes the environment.
// Usage: ioredis_app.js LIBRARY

const library = process.argv[2];
const Redis = require(library);
const {setTimeout: sleep} = require('timers/promises');

const sentinels = process.env.SENTINEL_PORTS.split(' ').map((port) => ({host: '127.0.0.1', port: Number(port)}));
const client = new Redis({
    sentinels, name: 'any-name', failoverDetector: true, sentinelCommandTimeout: 300, disconnectTimeout: 300,
});
client.on('error', (error) => console.log('failed', error.message));
client.on('end', () => client.connect().catch(() => {}));

const now = () => Number(process.hrtime.bigint()) / 1e9;

async function main() {
    for (let number = 0; ; number++) {
        const began = now();
        try {
            await client.sadd(library, number);
            console.log(`written ${number}\nworked ${began} ${now()}`);
        } catch (error) {
            console.log('failed', error.message);
        }
        await sleep(50);
    }
}

main();
