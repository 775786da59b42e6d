/* Times BullMQ with its default settings: adds empty jobs in one call, and lets one worker for each port do them.
 * Usage: node bullmq_jobs.js PACKAGE_FOLDER QUEUE JOBS PORT... */
"use strict";

const [folder, name, count, ...ports] = process.argv.slice(2);
const { Queue, Worker } = require(folder);

const connections = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const jobs = Number(count);

/** @returns {Promise<number>} */
async function addMs() {
    const queue = new Queue(name, { connection: connections[0] });
    await queue.waitUntilReady();
    const began = performance.now();
    await queue.addBulk(Array.from({ length: jobs }, (_, number) => ({ name: "job", data: { number } })));
    const elapsed = performance.now() - began;
    await queue.close();
    return elapsed;
}

/** @returns {Promise<number>} */
async function workMs() {
    const began = performance.now();
    const workers = connections.map((connection) => new Worker(name, async () => {}, { connection }));
    let completed = 0;
    await new Promise((resolve, reject) => {
        for (const worker of workers) {
            worker.on("error", reject);
            worker.on("completed", () => ++completed === jobs && resolve(undefined));
        }
    });
    const elapsed = performance.now() - began;
    await Promise.all(workers.map((worker) => worker.close()));
    return elapsed;
}

/** @returns {Promise<void>} */
async function main() {
    console.log(JSON.stringify({ addMs: await addMs(), workMs: await workMs() }));
}

main().catch((error) => {
    console.error(error);
    process.exit(1);
});
