import type { GuardedVersion, RolloutReport } from '../../api/mesh.generated';

/** A row of the list: a rollout, a version of this datacenter with its latest rollout, or a version that is waiting for one. */
export type Row = { rollout: RolloutReport; version?: GuardedVersion } | { rollout?: undefined; version: GuardedVersion };

/** The rollout that gave a version its present state. Its latest one may belong to an earlier attempt. */
export function currentRollout({ State, Rollout }: GuardedVersion): RolloutReport | null {
  if (!Rollout || State === 'waiting') return null;
  if (State === 'trial') return Rollout.Status === 'running' ? Rollout : null;
  if (State === 'rejected') return Rollout.Restored ? Rollout : null;
  return !Rollout.Restored && ['passed', 'promoted', 'inconclusive'].includes(Rollout.Status) ? Rollout : null;
}

/** The listed rollouts are the primary datacenter's, so those of this datacenter's versions are added. Waiting versions come first. */
export function rowsOf(listed: RolloutReport[], versions: GuardedVersion[]): Row[] {
  const rows = new Map<string, Row & { rollout: RolloutReport }>(listed.map((rollout) => [rollout.ID, { rollout }]));
  const withoutRollout: Row[] = [];
  for (const version of versions) {
    const rollout = currentRollout(version);
    if (rollout) rows.set(rollout.ID, { rollout, version });
    else if (version.State !== 'released' && version.Instances > 0) withoutRollout.push({ version });
  }
  const started = ({ rollout }: { rollout: RolloutReport }) => Date.parse(rollout.StartedAt);
  return [...withoutRollout, ...[...rows.values()].sort((a, b) => started(b) - started(a))];
}
