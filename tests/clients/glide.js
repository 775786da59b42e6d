// Usage: glide.js PORT...
// Checks what docs/guide/connect.md says about valkey-glide. Prints the port that the standalone client
// uses, and goes on when standard input ends. The caller has killed that node by then.
'use strict';

const assert = require('node:assert');
const {once} = require('node:events');
const {setTimeout: sleep} = require('node:timers/promises');
const {GlideClient, GlideClusterClient, Logger, NodeDiscoveryMode} = require('@valkey/valkey-glide');

const addresses = process.argv.slice(2).map((port) => ({host: '127.0.0.1', port: Number(port)}));
const options = {addresses, requestTimeout: 2000, advancedConfiguration: {connectionTimeout: 5000}};

async function eventually(action) {
    for (const deadline = Date.now() + 90000; ; await sleep(50)) {
        try {
            return await action();
        } catch (error) {
            if (Date.now() > deadline) {
                throw error;
            }
        }
    }
}

// Each call has its own keys, because a write that timed out may still be applied later.
async function serve(client, value) {
    const keys = Array.from({length: 100}, (_, index) => `${value}:${index}`);
    await eventually(() => Promise.all(keys.map((key) => client.set(key, value))));
    assert.deepStrictEqual(await eventually(() => client.mget(keys)), keys.map(() => value));
}

async function main() {
    Logger.init('off');
    await assert.rejects(GlideClient.createClient(options), /Primary conflict/);
    const standalone = await eventually(
        () => GlideClient.createClient({...options, nodeDiscoveryMode: NodeDiscoveryMode.Static}));
    const cluster = await eventually(() => GlideClusterClient.createClient(options));
    await serve(standalone, 'standalone');
    await serve(cluster, 'cluster');
    console.log(/tcp_port:(\d+)/.exec(await eventually(() => standalone.info()))[1]);
    await once(process.stdin.resume(), 'end');
    await serve(cluster, 'after the kill');
    await assert.rejects(standalone.set('key', 'value'));
    await serve(await eventually(() => GlideClusterClient.createClient(options)), 'from a new client');
    process.exit(0);
}

main();
