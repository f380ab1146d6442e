import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFailingCheck } from '../../src/api/catalog';

test('a pod that its Service does not select is not failing', () => {
  const checks = [
    { Status: 'critical', Cause: 'Unselected' },
    { Status: 'critical', Output: 'The pod is not ready' },
    { Status: 'warning', Output: '' },
    { Status: 'passing', Output: 'The pod is ready' },
  ];
  assert.deepEqual(checks.map(isFailingCheck), [false, true, true, false]);
});

test('a held instance is not failing', () => {
  assert.equal(isFailingCheck({ Status: 'critical', Cause: 'Held' }), false);
});
