/* Times BullMQ with its default settings: adds empty jobs in one call, and lets one worker do them.
 * Usage: node bullmq_jobs.js PACKAGE_FOLDER PORT QUEUE JOBS */
"use strict";

const [folder, port, name, count] = process.argv.slice(2);
const { Queue, Worker } = require(folder);

const connection = { host: "127.0.0.1", port: Number(port) };
const jobs = Number(count);

/** @returns {Promise<number>} */
async function addMs() {
    const queue = new Queue(name, { connection });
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
    const worker = new Worker(name, async () => {}, { connection });
    let completed = 0;
    await new Promise((resolve, reject) => {
        worker.on("error", reject);
        worker.on("completed", () => ++completed === jobs && resolve(undefined));
    });
    const elapsed = performance.now() - began;
    await worker.close();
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
