import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pauseAfter } from '../../src/api/refresh';

test('a quick check is repeated after the usual pause', () => {
  assert.deepEqual([0, 100, 300].map((loadMs) => pauseAfter(loadMs, 15_000)), [15_000, 15_000, 15_000]);
});

test('a slow check is repeated less often, but at least every two minutes', () => {
  assert.deepEqual([400, 1000, 30_000].map((loadMs) => pauseAfter(loadMs, 15_000)), [20_000, 50_000, 120_000]);
});
