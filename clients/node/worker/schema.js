// Decides whether this package can work with a database's schema.
import { withRemedy } from './errors.js';
import { version } from './index.js';

/** Throws if it cannot. @param {import('./database.js').Database} db */
export async function checkSchema(db) {
  /** @param {string} name @returns {Promise<number>} */
  const call = (name) => db.queryOwn(`select pgqueue.${name}() as r`).then(([{ r }]) => r, (error) => Promise.reject(withRemedy(error)));
  const own = Number(version.split('.')[1]); // not at the top, because index.js imports this module
  const installed = await call('schema_version');
  const found = `the database has version ${installed} of the schema pgqueue`;
  if (installed < own) throw new Error(`${found}, and the package ${version} needs ${own}: run pgqueue migrate`);
  if (installed === own) return;
  const oldest = await call('oldest_client_version');
  if (oldest > own) throw new Error(`${found}, which is too new for ${version}: update the package to 0.${oldest} or later`);
}
