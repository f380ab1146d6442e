import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failingCalls, successRate, withCallHealth } from '../../src/api/health';

const stats = (Errors, Denied = 0) => ({ Requests: 100, Connections: 0, Errors, Denied, SuccessRate: 1 - Errors / (100 - Denied) });
const edge = (Source, Errors) => ({ Source, Destination: 'api', Stats: stats(Errors) });

test('the success rate leaves out denied calls', () => {
  assert.deepEqual([stats(0), stats(25), stats(25, 50), stats(0, 100)].map((one) => successRate([one])), [1, 0.75, 0.5, null]);
});

test('the subsets of a call count together, and the worst call is first', () => {
  const calls = failingCalls([edge('web', 50), edge('web', 0), edge('job', 1), edge('cron', 100)]);
  assert.deepEqual(calls.map(({ Source, ratio }) => [Source, ratio]), [['cron', 0], ['web', 0.75]]);
});

test('a node with failing calls is not healthy, whichever end saw them', () => {
  for (const [Health, own, callers, expected] of [
    ['passing', 0, 0, 'passing'], ['passing', 17, 0, 'critical'], ['passing', 0, 17, 'critical'], ['unknown', 0, 5, 'warning'],
    ['critical', 5, 5, 'critical'],
  ]) {
    const map = withCallHealth({ Nodes: [{ ID: 'api', Health, Stats: stats(own) }], Edges: [edge('web', callers)] });
    assert.equal(map.Nodes[0].Health, expected);
  }
});
