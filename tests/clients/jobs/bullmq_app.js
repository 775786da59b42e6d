/* A BullMQ application with default settings; job_libraries.py describes its actions and its environment. */
"use strict";

const assert = require("node:assert");
const crypto = require("node:crypto");
const fs = require("node:fs");
const { Queue, Worker } = require("bullmq");

const WORKERS = 8;
const BATCH = 500;
const DELAYED_EVERY = 6;
const RESULT_BYTES = 5000;

const url = new URL(process.env.REDIS_URL);
const connection = { host: url.hostname, port: Number(url.port) };

/* The result does not compress well, and can be computed again from the job's number. */
function resultOf(number) {
    return crypto.createHash("shake128", { outputLength: RESULT_BYTES * 3 / 4 }).update(`${number}`).digest("base64");
}

function work() {
    const done = fs.openSync(process.env.DONE_FILE, "a");
    const perform = async (job) => {
        fs.writeSync(done, `${job.data.number}\n`);
        return resultOf(job.data.number);
    };
    const workers = Array.from({ length: WORKERS }, () => new Worker("jobs", perform, { connection }));
    for (const worker of workers) {
        worker.on("error", (error) => console.error(`ERROR ${error.message}`));
    }
    process.on("SIGTERM", () => Promise.all(workers.map((worker) => worker.close())).then(() => process.exit(0)));
}

const actions = {
    async fill(queue, count) {
        for (let first = 0; first < count; first += BATCH) {
            await queue.addBulk(Array.from({ length: Math.min(BATCH, count - first) }, (_, index) => ({
                name: "job",
                data: { number: first + index },
                opts: (first + index) % DELAYED_EVERY === 0 ? { delay: 1000 } : {},
            })));
        }
    },

    async size(queue) {
        console.log(await queue.getJobCountByTypes("waiting", "delayed", "active"));
    },

    async results(queue, count) {
        const numbers = new Set();
        for (let first = 0; first < count; first += BATCH) {
            for (const job of await queue.getCompleted(first, first + BATCH - 1)) {
                assert(job.returnvalue === resultOf(job.data.number), `job ${job.id} has the wrong result`);
                numbers.add(job.data.number);
            }
        }
        assert.equal(numbers.size, count, `the queue has ${JSON.stringify(await queue.getJobCounts())}`);
    },

    empty: (queue) => queue.drain(true),
    obliterate: (queue) => queue.obliterate(),
};

async function main(...steps) {
    if (steps[0] === "work") {
        work();
        return;
    }
    const queue = new Queue("jobs", { connection });
    for (const [action, count] of steps.map((step) => step.split(" "))) {
        await actions[action](queue, Number(count));
    }
    await queue.close();
}

main(...process.argv.slice(2)).catch((error) => {
    console.error(error);
    process.exit(1);
});
