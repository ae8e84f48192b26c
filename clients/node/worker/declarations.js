// Declares task types and schedules.
import { asJsonArray, asJsonObject, asText, Encoded, snakeCase, withTypes } from './arguments.js';
import { KeyChecks } from './key-checks.js';
import { asItem } from './producer.js';
import { call } from './queryable.js';

/** @import { DeclareOptions, Queryable, Schedule, TaskSettings } from './api.js' */
/** @import { Argument, SqlType } from './arguments.js' */

/** @type {Record<Exclude<keyof TaskSettings, 'knownSettings'>, SqlType>} */
const SETTINGS = {
  queue: 'text', priority: 'integer', maxAttempts: 'integer', backoff: 'interval', maxBackoff: 'interval', timeout: 'interval', lease: 'interval',
  activeKeyRequired: 'boolean', activeKeySelector: 'text', activeKeyTemplate: 'text', onDuplicate: 'text',
  windowKeyRequired: 'boolean', windowKeySelector: 'text', windowKeyTemplate: 'text', windowLength: 'interval', windowKeyOnly: 'boolean',
  resourceKeys: 'text[]', resourceCosts: 'jsonb', fairnessKey: 'text', sequenceKey: 'text', continueSequence: 'boolean',
  onFailure: 'text', onFailureDiscarded: 'boolean', expiresAfter: 'interval', maxPayloadBytes: 'integer',
};
// A declaration resets these if it omits them, and keeps any that a later schema adds. Some arguments are parts of one setting.
const PART = /(Required|Selector|Template|Length|Discarded)$/;
const KNOWN_SETTINGS = ['activeKey', 'windowKey', ...Object.keys(SETTINGS).filter((name) => !PART.test(name))].map(snakeCase);
/** @type {Record<keyof Schedule, SqlType>} */
const SCHEDULE = { name: 'text', task: 'jsonb', cron: 'text', every: 'interval', zone: 'text', catchUp: 'interval' };
// The result of a declaration: the database's warning of what it has removed by omitting it, or ''.
const OMISSION = "to_jsonb(coalesce(current_setting('pgqueue.omission_warning', true), ''))";

/** @param {Queryable} db @param {string} taskName @param {TaskSettings} [settings] @param {DeclareOptions} [options] */
export async function declareTask(db, taskName, settings, options) {
  const knownSettings = settings?.knownSettings ?? KNOWN_SETTINGS;
  return declare(db, 'declare_task', ['type', taskName], [
    ['taskName', 'text', asText('taskName', taskName)], ...withTypes({ ...settings, knownSettings }, { ...SETTINGS, knownSettings: 'text[]' }),
  ], options);
}

/** @param {Queryable} db @param {string} owner @param {readonly Schedule[]} schedules @param {DeclareOptions} [options] */
export async function declareSchedules(db, owner, schedules, options) {
  const checks = new KeyChecks(options);
  const list = asJsonArray('schedules', schedules, (schedule) => (
    asJsonObject(withTypes({ ...schedule, task: new Encoded(asItem(schedule?.task, checks)) }, SCHEDULE))));
  return declare(db, 'declare_schedules', ['owner', owner], [['owner', 'text', asText('owner', owner)], ['schedules', 'jsonb', list]], options);
}

/**
 * @param {Queryable} db @param {string} declaration @param {[kind: string, name: string]} subject @param {Argument[]} args
 * @param {DeclareOptions} [options] @returns {Promise<string[]>}
 */
async function declare(db, declaration, [kind, name], args, { strictKeys, logger, ...options } = {}) {
  const { log } = new KeyChecks({ strictKeys, logger });
  const common = withTypes(options, { release: 'bigint', namespace: 'text' });
  const [omission] = await call(db, declaration, OMISSION, [...args, ...common]);
  if (omission) log.warn(omission, {}); // not returned, because a caller may take that to mean that nothing was declared
  if (!options.release) return [];
  const warnings = await call(db, 'declaration_warnings', 'to_jsonb(r)', [['kind', 'text', kind], ['names', 'text[]', [name]], ...common]);
  for (const warning of warnings) log.warn(warning, {});
  return warnings;
}
