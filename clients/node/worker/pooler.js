// Finds out whether a connection goes through a pooler, and whether that shares its session with other clients.
import { randomUUID } from 'node:crypto';

const READ_TOKEN = "select current_setting('pgqueue.listener', true) as token";
const ROUNDS = 5;

/** @typedef {(sql: string) => Promise<any[]>} Send */

/** A pooler makes up the process ID that it gives to its client. @param {object} client @param {number} pid of the server's process */
export const isDirect = (client, pid) => 'processID' in client && client.processID === pid;

/**
 * Stores a token in the session of a connection. The session is shared if that connection loses the token, or another one sees it.
 * @param {Send} own @param {Send} other
 */
export async function sharesSession(own, other) {
  const token = randomUUID();
  const sees = async (/** @type {Send} */ send) => (await send(READ_TOKEN))[0].token === token;
  // With a constant name, PgDog would repeat the setting in every session, and so look like a session pooler.
  await own(`select set_config(name, '${token}', false) from (values ('pgqueue.listener')) setting (name)`);
  for (let round = 0; round < ROUNDS; round++) {
    const leaked = await sees(other).catch(() => undefined); // a session pooler may have no second session
    // If the connections only alternated, a pooler that rotates two sessions would give each the same one every time.
    if (leaked || !await sees(own) || !await sees(own)) return true;
    if (leaked === undefined) break;
  }
  return false;
}
