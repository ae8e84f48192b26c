// Tells whether the application's pool may set up its sessions. The server cannot say: pg_settings omits custom settings.

const NO_PARAMETERS = /^(async\s*)?(\(\s*\)\s*=>|function[\s\w$]*\(\s*\))/;
const OTHER_ACCESS = /\b(arguments|eval|query|connect|_clients)\b|\[native code\]/;

/**
 * Whether the source of a listener shows that it never gets the client, as with the counters of tracing libraries.
 * Its length would not: that is also 0 for rest and default parameters, and for wrappers. Nor would watching a call,
 * because a hook may act later, or on some connections only.
 * @param {Function} listener
 */
function ignoresClient(listener) {
  const source = Function.prototype.toString.call(listener);
  return NO_PARAMETERS.test(source) && !OTHER_ACCESS.test(source);
}

/** @param {import('pg').Pool} pool */
export function hasConnectHook(pool) {
  const { onConnect, verify } = /** @type {any} */ (pool.options);
  return Boolean(onConnect || verify) || !pool.listeners('connect').every(ignoresClient);
}
