// Keeps a handler's SQL from ending the task's transaction. Inside a transaction block, only a top-level statement can do that.
import { InvalidStateError } from './errors.js';

const KEYWORD = /\b(?:begin|start|commit|end|rollback|abort|prepare)\b/i; // spares most queries the scan
const OPENING = /--|\/\*|['"]|(?<![\w$\P{ASCII}])(?:[eE]'|\$(?:[a-zA-Z_\P{ASCII}][\w\P{ASCII}]*)?\$)/gu;
const ENDING = /(?:^|;)\s*(?:commit|end|abort|prepare\s+transaction|rollback(?!\s+(?:(?:work|transaction)\s+)?to\b))\b/i;
const ATOMIC_BODY = /\bbegin\s+atomic\b.*?;\s*end\b/gis;
const BEGINNING = /(?:^|;)\s*(?:begin|start\s+transaction)\b/i;
const PLAIN = /^\s*(?:(begin|start)|(commit|end)|rollback|abort)(?:\s+(?:work|transaction))?[\s;]*$/i;
const DEFAULT_MODES = /\b(?:isolation\s+level\s+read\s+committed|read\s+write)\b\s*,?/gi;
const SAVEPOINT = 'savepoint pgqueue_nested';

/** Returns the index after the comment, string or quoted name whose content begins at start. @param {string} sql @param {string} opening @param {number} start */
function skip(sql, opening, start) {
  if (opening === '--' || opening === '/*' || opening.toLowerCase() === "e'") {
    const marks = { '--': /[\n\r]/g, '/*': /\/\*|\*\//g }[opening] ?? /\\.|''|'/gs;
    marks.lastIndex = start;
    for (let depth = 1, mark; (mark = marks.exec(sql)?.[0]);) {
      if (mark === '/*') depth++;
      else if ((mark === '*/' || mark.length === 1) && !--depth) return marks.lastIndex;
    }
    return sql.length;
  }
  const end = sql.indexOf(opening, start);
  return end < 0 ? sql.length : end + opening.length;
}

/** Replaces comments, strings and quoted names with spaces. @param {string} sql */
function codeOf(sql) {
  let code = '';
  for (let position = 0; ;) {
    OPENING.lastIndex = position;
    const found = OPENING.exec(sql);
    if (!found) return code + sql.slice(position);
    code += `${sql.slice(position, found.index)} `;
    position = skip(sql, found[0], OPENING.lastIndex);
  }
}

/** Watches the statements of one transaction of a task. */
export class TransactionControl {
  /** @type {'none' | 'open' | 'committed'} a library's transaction. It may send ROLLBACK after a COMMIT that has failed */
  #nested = 'none';
  /** @type {Error | undefined} for the first statement that was refused */
  refusal;

  /**
   * Returns the savepoint command that replaces a plain BEGIN, COMMIT or ROLLBACK. Throws for any other way to begin or end a transaction.
   * @param {any} query the first argument of pg's query @returns {string | undefined}
   */
  translate(query) {
    const text = typeof query === 'string' ? query : query?.text ?? query?.cursor?.text; // the last is pg-query-stream's
    if (typeof text !== 'string' || !KEYWORD.test(text)) return undefined;
    const code = codeOf(text).replace(ATOMIC_BODY, ' ');
    if (!ENDING.test(code) && !BEGINNING.test(code)) return undefined;
    const [plain, begin, commit] = (query.submit ? null : PLAIN.exec(code.replace(DEFAULT_MODES, ''))) ?? [];
    if (!plain) throw this.#refuse('only a plain BEGIN, COMMIT or ROLLBACK in a query of its own can become a savepoint');
    if (begin) {
      // If the two overlap, the rollback of one would undo the writes of the other.
      if (this.#nested === 'open') throw this.#refuse('a BEGIN came before the end of the previous one');
      this.#nested = 'open';
      return SAVEPOINT;
    }
    if (this.#nested === 'none' || (commit && this.#nested === 'committed')) throw this.#refuse('a COMMIT or ROLLBACK has no BEGIN');
    this.#nested = commit ? 'committed' : 'none';
    return commit ? `release ${SAVEPOINT}` : `rollback to ${SAVEPOINT}; release ${SAVEPOINT}`;
  }

  /** Throws unless the transaction may commit. */
  check() {
    if (this.#nested === 'open') this.#refuse('a BEGIN has no COMMIT or ROLLBACK');
    if (this.refusal) throw this.refusal;
  }

  /** @param {string} reason */
  #refuse(reason) {
    return this.refusal ??= new TransactionMisuse(`a handler must not end the transaction of its task: ${reason}`);
  }
}

/** It fails the attempt even if the handler catches it. */
export class TransactionMisuse extends InvalidStateError {}
Object.defineProperty(TransactionMisuse, 'name', { value: 'InvalidStateError' });
