import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDegraded } from '../../src/api/health';
import { currentRollout, rowsOf } from '../../src/pages/rollouts/versions';

const rollout = (ID, Status, minute, Restored = false) => ({ ID, Status, Restored, StartedAt: `2030-01-01T00:0${minute}:00Z` });

test('the rollout of an earlier attempt is not the version’s current one', () => {
  const reverted = rollout('a', 'reverted', 1, true);
  const states = ['waiting', 'trial', 'released', 'rejected'];
  assert.deepEqual(states.map((State) => currentRollout({ State, Rollout: reverted })), [null, null, null, reverted]);
});

test('the list has each rollout once, with the waiting versions first', () => {
  const [change, trial, local] = [rollout('change', 'passed', 2), rollout('trial', 'running', 3), rollout('local', 'passed', 1)];
  const versions = [
    { Version: 'v1', State: 'released', Rollout: null },
    { Version: 'v2', State: 'released', Rollout: local },
    { Version: 'v3', State: 'trial', Rollout: trial },
    { Version: 'v4', State: 'waiting', Instances: 1, Rollout: null },
    { Version: 'v0', State: 'rejected', Instances: 0, Rollout: null },
  ];
  const rows = rowsOf([trial, change], versions).map((row) => [row.rollout?.ID, row.version?.Version]);
  assert.deepEqual(rows, [[undefined, 'v4'], ['trial', 'v3'], ['change', undefined], ['local', 'v2']]);
});

test('held instances degrade a service only if it has no other', () => {
  const services = [{ Healthy: 2, Held: 1, Instances: 3 }, { Healthy: 1, Held: 1, Instances: 3 }, { Healthy: 0, Held: 1, Instances: 1 }];
  assert.deepEqual(services.map(isDegraded), [false, true, true]);
});
