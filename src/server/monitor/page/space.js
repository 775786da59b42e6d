// Explains what keeps a node from freeing disk space.

import {counted, duration, list} from './judge.js';

// By the value of gramme_expired_kept_reason.
const EXPIRED_REASONS = [
    '',
    'counters are hardly larger than tombstones, and wait for all members',
    'hash fields with a TTL of their own wait for all members',
    'the members disagree about a TTL',
    'they are older than the last loss of data or change of the cluster',
    'a membership change is running',
    'a member is catching up',
    '', // retired
    'the unreachable members could have acknowledged a longer TTL',
    'another region is unreachable',
    'no majority of the region confirms the time',
];

/**
 * @param {import('./judge.js').State} state
 * @returns {string[]} a paragraph for each obstacle
 */
export function spaceObstacles({cluster, figures}) {
    const absent = cluster.members.filter(({state, reachable, troubles}) =>
        state !== 'dead' && (!reachable || troubles.includes('storage-failed'))).map(({client}) => client);
    const catchingUp = figures.gramme_purge_blocked_by_catch_up;
    const awaited = [
        absent.length > 0 ? `${list(absent)} ${absent.length === 1 ? 'is' : 'are'} back or removed` : '',
        catchingUp > 0 ? `${counted(catchingUp, 'member has', 'members have')} caught up` : '',
        figures.gramme_purge_blocked_by_change > 0 ? 'the membership change has ended' : '',
    ].filter(Boolean);
    const waitedMs = figures.gramme_tombstones_oldest_ms;
    const expired = EXPIRED_REASONS[figures.gramme_expired_kept_reason];
    return [
        awaited.length > 0 ? `The tombstones of deleted keys stay until ${list(awaited)}.` +
            (waitedMs > 0 ? ` The oldest has waited ${duration(waitedMs)}.` : '') : '',
        expired ? `Expired values keep their space, and count as live data, because ${expired}.` : '',
        figures.gramme_storage_snapshots > 0 ? 'A backup has a snapshot open, which keeps old files on the disk.' : '',
    ].filter(Boolean);
}
