// Requests to the node that has served the page.

const PATIENCE_MS = 8000; // a machine that is busy may need long, and is not dead

/**
 * A relative path would inherit a login from the page's URL, and fetch() refuses such a URL. The origin has none, and
 * the browser sends the login that it has used for the page.
 * @param {string} path
 * @returns {Promise<Response>}
 */
export function request(path) {
    return fetch(new URL(path, location.origin), {cache: 'no-store', signal: AbortSignal.timeout(PATIENCE_MS)});
}
