// Tests that numbers are never rounded.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asValue } from './worker/arguments.js';
import { LargeInteger, LongDecimal, parseJson, stringifyJson } from './worker/json.js';

test('text survives decoding and encoding', () => {
  for (const text of [
    '9007199254740993', '[-9223372036854775808,1234567890123456800,12345678901234567.89]', `1${'0'.repeat(400)}`, `0.${'0'.repeat(400)}1`,
    String.raw`{"9007199254740993":"\"9007199254740993\\","__proto__":9007199254740993,"":["\\\"",9007199254740995]}`,
  ]) assert.equal(stringifyJson(parseJson(text)), text);
  assert.equal(stringifyJson({ id: 2n ** 64n }), '{"id":18446744073709551616}');
  assert.equal(parseJson(`${'['.repeat(20000)}9007199254740993${']'.repeat(20000)}`).length, 1);
});

test('numbers stay numbers', () => {
  assert.deepEqual(parseJson('[9007199254740991, 602000000000000000000000, 0.50000000000000000000, 0.00000000000000000000]'), [2 ** 53 - 1, 6.02e23, 0.5, 0]);
  for (let i = 1; i < 2000; i++) {
    const number = Math.sin(i) * 10 ** (i % 40 - 25);
    assert.equal(parseJson(JSON.stringify(number)), number);
  }
});

test('a large integer is exact or throws', () => {
  for (let id = 2n ** 53n; id < 2n ** 64n; id += id / 97n) {
    const [a, b] = parseJson(`[${id}, ${id}.0]`);
    assert.ok(a instanceof LargeInteger && a === b);
    assert.deepEqual([BigInt(a), `${a}`, '' + a, JSON.stringify(a)], [id, `${id}`, `${id}`, `${id}`]);
    assert.throws(() => a + 1, TypeError);
  }
});

test('a long decimal works in arithmetic', () => {
  const third = parseJson('0.33333333333333333333');
  assert.deepEqual([third * 3, third.toFixed(2), String(third)], [1, '0.33', '0.33333333333333333333']);
  assert.throws(() => new LongDecimal('1,2'), RangeError);
});

test('a result that is too large or too deep is not sent', () => {
  const nested = (depth) => JSON.parse(`${'['.repeat(depth)}"\\"[["${']'.repeat(depth)}`);
  assert.equal(asValue('result', nested(500)).length, 1006);
  assert.throws(() => asValue('result', nested(501)), /result is nested more than 500 levels deep/);
  assert.throws(() => asValue('result', 'x'.repeat(1 << 20)), /result has 1048578 bytes/);
});
