'use strict';
// The clients of npm as the user `shop` of the manual. Prints a line for each, with "ok" or its error.
// Usage: manual_user.js PORT CLUSTER-PORT

const [port, clusterPort] = process.argv.slice(2).map(Number);
const host = '127.0.0.1';
const login = { username: 'shop', password: 'PASSWORD' };

async function use(client) {
    await client.set('cart:1', 'tea');
    await client.multi().set('cart:1', 'rice').get('cart:1').exec();
    await client.publish('orders', 'new');
    if ((await client.get('cart:1')) !== 'rice') {
        throw new Error('another value');
    }
}

async function throughIoredis(library) {
    const Redis = require(library);
    await use(new Redis({ host, port, db: 1, connectionName: 'shop', ...login }));
    await use(new Redis.Cluster([{ host, port: clusterPort }], { redisOptions: login }));
}

async function throughNodeRedis(library) {
    const { createClient, createCluster } = require(library);
    const rootNodes = [{ socket: { host, port: clusterPort } }];
    for (const client of [createClient({ socket: { host, port }, database: 1, name: 'shop', ...login }),
        createCluster({ rootNodes, defaults: login })]) {
        await client.connect();
        await use(client);
    }
}

async function main() {
    const rows = [...['ioredis', 'ioredis-5', 'iovalkey'].map((library) => [library, throughIoredis]),
        ...['redis', 'redis-4', 'redis-5'].map((library) => [library, throughNodeRedis])];
    for (const [library, through] of rows) {
        console.log(`${library}: ${await through(library).then(() => 'ok', (error) => error.message)}`);
    }
    process.exit(0);
}

main();
