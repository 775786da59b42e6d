// The DynamoDB tables of the cluster. Counting a table's items reads all its buckets, so the list is refreshed much
// less often than the rest of the page, and only while the page is visible.

import {request} from './request.js';

/**
 * @typedef {{Bucket: number, Items: number, Bytes: number, Leader?: string, Activity?: string,
 *            Percent?: number}} Bucket
 * @typedef {{name: string, leader: string, buckets: Bucket[]}} BucketGroup
 * @typedef {{IndexName: string, IndexStatus?: string, GrammeBuckets?: Bucket[]}} Index
 * @typedef {{TableStatus: string, ItemCount: number, LocalSecondaryIndexes?: Index[],
 *            GlobalSecondaryIndexes?: Index[], GrammeBuckets?: Bucket[]}} Description
 * @typedef {{TableNames?: string[], Table?: Description, __type?: string}} Reply
 * @typedef {{name: string, status: string, items: number | null, indexes: string[], groups: BucketGroup[]}} TableRow
 */

const REFRESH_MS = 30000;
const TABLES_SHOWN = 50;

/**
 * @param {string} name of a table, or empty for the list
 * @returns {Promise<Reply & {isDenied: boolean}>}
 */
async function ask(name) {
    try {
        const response = await request(`/tables/${name}`);
        const reply = /** @type {Reply} */ (await response.json());
        return {...reply, isDenied: response.status === 403 || (reply.__type ?? '').endsWith('AccessDeniedException')};
    } catch {
        return {isDenied: false};
    }
}

/**
 * @param {string} name of a table or an index
 * @param {Bucket[]} buckets
 * @returns {BucketGroup[]}
 */
function groupByLeader(name, buckets = []) {
    return [...new Set(buckets.map(({Leader}) => Leader))].sort().map((leader) =>
        ({name, leader: leader ?? 'unknown', buckets: buckets.filter(({Leader}) => Leader === leader)}));
}

/** @param {Bucket[]} buckets */
export function describeActivity(buckets) {
    const active = buckets.filter(({Activity}) => Activity !== undefined);
    const percent = Math.floor(active.reduce((sum, {Percent = 0}) => sum + Percent, 0) / active.length);
    return active.length === 0 ? 'none' : `${active[0]?.Activity}, ${percent}% copied`;
}

/**
 * @param {string} name
 * @returns {Promise<TableRow>}
 */
async function describe(name) {
    const {Table: table, isDenied} = await ask(name);
    if (table === undefined) {
        return {name, status: isDenied ? 'no access' : 'unknown', items: null, indexes: ['unknown'], groups: []};
    }
    const indexes = [...table.LocalSecondaryIndexes ?? [], ...table.GlobalSecondaryIndexes ?? []].map(
        ({IndexName, IndexStatus = 'ACTIVE'}) =>
            IndexStatus === 'ACTIVE' ? IndexName : `${IndexName} (${IndexStatus.toLowerCase()})`);
    const groups = [...groupByLeader(name, table.GrammeBuckets), ...(table.GlobalSecondaryIndexes ?? []).flatMap(
        ({IndexName, GrammeBuckets}) => groupByLeader(`${name}/${IndexName}`, GrammeBuckets))];
    return {name, status: table.TableStatus.toLowerCase(), items: table.ItemCount, indexes, groups};
}

export class TableList {
    /** @type {TableRow[]} */
    rows = [];
    remark = 'Loading …';
    #dueAt = 0;

    /**
     * Does nothing unless a refresh is due.
     * @param {() => void} onChange
     */
    refresh(onChange) {
        if (Date.now() >= this.#dueAt && !document.hidden) {
            this.#dueAt = Infinity;
            void this.#load().then(onChange);
        }
    }

    async #load() {
        const {TableNames: names, isDenied} = await ask('');
        if (isDenied) {
            // The page does not ask again, because each refusal would be added to ACL LOG.
            this.remark = 'To see the tables, log in as a user with the rules +gramme.dynamodb +dynamodb|listtables ' +
                '+dynamodb|describetable %R~dynamodb:*';
            return;
        }
        const rows = [];
        for (const name of names?.slice(0, TABLES_SHOWN) ?? []) {
            rows.push(await describe(name));
        }
        this.rows = rows;
        this.remark = names === undefined ? 'The node cannot read the list of tables now.' :
            names.length === 0 ? 'There are no tables.' :
                names.length > TABLES_SHOWN ? `Only the first ${TABLES_SHOWN} tables are shown.` : '';
        this.#dueAt = Date.now() + REFRESH_MS;
    }
}
