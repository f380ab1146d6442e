import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUndone, rollbackCandidate } from '../../src/pages/config/revisions';

/** From the oldest revision on: its content (null for a deletion), rollout, reason and whether it undoes a rollout. */
const history = (...writes) => writes.map(([content, Rollout = '', Reason = '', UndoesRollout = false], index) =>
  ({ Revision: index + 1, Entry: content && { Kind: 'service-router', Name: 'api', content }, Rollout, Reason, UndoesRollout })).reverse();

const guarded = (content) => [content, 'r', 'guarded change'];
const reverted = (content) => [content, 'r', 'rollout reverted', true];

test('a rollback offers neither a rejected revision nor a canary’s step', () => {
  for (const [revisions, expected] of [
    [history(['a'], ['b']), 1],
    [history(['a'], guarded('b')), 1],
    [history(['a'], guarded('b'), reverted('a')), undefined],
    [history(['a'], ['b'], guarded('c'), reverted('b')), 1],
    [history(guarded('a'), reverted(null)), undefined],
    [history(['a'], ['10', 'r', 'canary at 10%'], ['100', 'r', 'canary at 100%']), 1],
    [history(['a'], [null]), 1],
  ]) {
    assert.equal(rollbackCandidate(revisions)?.Revision, expected, JSON.stringify(revisions));
  }
});

test('only what a rollout took back is undone', () => {
  const revisions = history(['10', 'p', 'canary at 10%'], ['100', 'p', 'canary at 100%'], guarded('b'), reverted('100'));
  assert.deepEqual(revisions.filter((revision) => isUndone(revision, revisions)).map(({ Revision }) => Revision), [3]);
});
