// Makes tsc compare the implementation with its declarations in worker/api.d.ts.
import * as implementation from './worker/index.js';

/** @type {typeof import('./worker/api.js')} */
export const api = implementation;

/** @type {Exclude<keyof typeof implementation, keyof typeof api> extends never ? true : false} */
export const everyExportIsDeclared = true;
