// Enforces require_auth and channel_binding=require, by checking each of the server's requests before pg answers it.

const METHODS = ['password', 'md5', 'gss', 'sspi', 'scram-sha-256', 'oauth', 'none'];

/** @type {Record<string, string | undefined>} by the event of pg's connection. pg fails at a request for any other method */
const REQUESTS = { authenticationCleartextPassword: 'password', authenticationMD5Password: 'md5', authenticationSASL: 'scram-sha-256' };

/** @param {string} [setting] */
function allowedMethods(setting) {
  if (!setting) return METHODS;
  const negated = setting.startsWith('!');
  const listed = setting.split(',');
  const matching = METHODS.filter((method) => listed.includes(negated ? `!${method}` : method));
  if (matching.length !== listed.length) {
    throw new RangeError(`require_auth is '${setting}', it must list some of ${METHODS.join(', ')}, either all or none of them after a "!"`);
  }
  return METHODS.filter((method) => matching.includes(method) !== negated);
}

/**
 * @param {import('pg').Connection} connection before it connects
 * @param {string | undefined} setting require_auth @param {boolean} binding whether channel binding is required
 */
export function requireAuthentication(connection, setting, binding) {
  const allowed = allowedMethods(setting);
  const emit = connection.emit.bind(connection);
  let method = 'none';
  let proven = false; // the server has sent its SCRAM signature, and pg fails if that is wrong
  let refused = false;

  /** Returns why the connection must not go on. @param {string} event @param {any} message */
  function check(event, message) {
    proven ||= event === 'authenticationSASLFinal';
    const request = REQUESTS[event];
    if (!request && event !== 'readyForQuery') return undefined;
    method = request ?? (method === 'scram-sha-256' && !proven ? 'none' : method);
    if (!allowed.includes(method)) return `require_auth is '${setting}', but the server's authentication method is ${method}`;
    const bound = method === 'scram-sha-256' && (!request || message.mechanisms.includes('SCRAM-SHA-256-PLUS'));
    return binding && !bound ? "channel_binding is 'require', but the server authenticates without channel binding" : undefined;
  }

  connection.emit = (event, ...args) => {
    if (refused) return (event === 'end' || event === 'error') && emit(event, ...args);
    const problem = check(String(event), args[0]);
    if (!problem) {
      if (event === 'readyForQuery') connection.emit = emit;
      return emit(event, ...args);
    }
    refused = true;
    connection.stream.destroy();
    return emit('error', new Error(problem));
  };
}
