// A small ElectroDB application with a single-table design, on the AWS SDK for JavaScript with its default settings.
// It knows nothing of Gramme: the endpoint and the credentials come from the environment.
"use strict";

const assert = require("node:assert/strict");
const { CreateTableCommand, DynamoDBClient, waitUntilTableExists } = require("@aws-sdk/client-dynamodb");
const { Entity, Service } = require("electrodb");

const client = new DynamoDBClient({});
const table = "shop";

function entity(name, attributes, indexes) {
    return new Entity({ model: { service: "shop", entity: name, version: "1" }, attributes, indexes }, { client, table });
}

const customer = entity("customer", {
    customerId: { type: "string", required: true },
    credit: { type: "number", default: 0 },
    tags: { type: "set", items: "string" },
    address: { type: "map", properties: { city: { type: "string" } } },
}, {
    byId: { collection: "account", pk: { field: "pk", composite: ["customerId"] }, sk: { field: "sk", composite: [] } },
});

const order = entity("order", {
    customerId: { type: "string", required: true },
    orderId: { type: "string", required: true },
    status: { type: ["open", "shipped"], default: "open" },
    total: { type: "number" },
    history: { type: "list", items: { type: "string" }, default: [] },
}, {
    byCustomer: {
        collection: "account",
        pk: { field: "pk", composite: ["customerId"] },
        sk: { field: "sk", composite: ["orderId"] },
    },
    byStatus: {
        index: "gsi1",
        pk: { field: "gsi1pk", composite: ["status"] },
        sk: { field: "gsi1sk", composite: ["orderId"] },
    },
});

const shop = new Service({ customer, order });

async function createTable() {
    const keys = (hash, range) => [{ AttributeName: hash, KeyType: "HASH" }, { AttributeName: range, KeyType: "RANGE" }];
    await client.send(new CreateTableCommand({
        TableName: table,
        BillingMode: "PAY_PER_REQUEST",
        KeySchema: keys("pk", "sk"),
        AttributeDefinitions: ["pk", "sk", "gsi1pk", "gsi1sk"].map((name) => ({ AttributeName: name, AttributeType: "S" })),
        GlobalSecondaryIndexes: [
            { IndexName: "gsi1", KeySchema: keys("gsi1pk", "gsi1sk"), Projection: { ProjectionType: "ALL" } },
        ],
    }));
    await waitUntilTableExists({ client, maxWaitTime: 120 }, { TableName: table });
}

function buy(orderId, total) {
    return shop.transaction.write((entities) => [
        entities.customer.patch({ customerId: "c1" }).subtract({ credit: total })
            .where(({ credit }, { gte }) => gte(credit, total)).commit(),
        entities.order.create({ customerId: "c1", orderId, total }).commit(),
    ]).go();
}

async function main() {
    await createTable();
    await customer.create({ customerId: "c1", credit: 100, tags: ["new"], address: { city: "Oslo" } }).go();
    await assert.rejects(customer.create({ customerId: "c1" }).go(), /conditional request failed/);

    const purchases = await Promise.all(["o1", "o2", "o3", "o4", "o5"].map((orderId) => buy(orderId, 30)));
    assert.equal(purchases.filter((purchase) => !purchase.canceled).length, 3);
    const { data: account } = await shop.collections.account({ customerId: "c1" }).go({ params: { ConsistentRead: true } });
    assert.deepEqual([account.customer[0].credit, account.order.length], [10, 3]);

    const { orderId } = account.order[0];
    const shipped = await order.patch({ customerId: "c1", orderId }).set({ status: "shipped" })
        .append({ history: ["shipped"] }).go({ response: "all_new" });
    assert.deepEqual(shipped.data.history, ["shipped"]);
    const changed = await customer.update({ customerId: "c1" }).add({ tags: ["regular"] })
        .data(({ address }, { set }) => set(address.city, "Bergen")).go({ response: "all_new" });
    assert.deepEqual([changed.data.tags.sort(), changed.data.address], [["new", "regular"], { city: "Bergen" }]);

    const more = Array.from({ length: 60 }, (_, number) => ({ customerId: "c2", orderId: `p${number}`, total: number }));
    assert.deepEqual((await order.put(more).go()).unprocessed, []);
    const large = await order.query.byCustomer({ customerId: "c2" }).where(({ total }, { between }) => between(total, 10, 39))
        .go({ pages: "all", params: { Limit: 7 } });
    assert.equal(large.data.length, 30);
    // A global index is eventually consistent.
    while ((await order.query.byStatus({ status: "open" }).go({ pages: "all" })).data.length !== 62) {
        await new Promise((resolve) => setTimeout(resolve, 50));
    }
    console.log("done");
}

main();
