import type { Outcome } from '../../api/diagnostics';
import type { GuardedVersion, RolloutReport } from '../../api/mesh.generated';
import type { VersionName } from '../../api/rollouts';
import { Prose } from '../../components/Command';
import { Badge, Status } from '../../components/Status';
import { sentenceCase } from '../../lib/format';

const outcomes: Record<string, Outcome | undefined> = {
  passed: 'ok', promoted: 'ok', inconclusive: 'warning', reverted: 'error', failed: 'error',
};

export function RolloutStatus({ rollout: { Status: status } }: { rollout: RolloutReport }) {
  if (status === 'running') return <Badge tone="accent" icon="pulse">Running</Badge>;
  return <Status status={outcomes[status] ?? 'skipped'}>{sentenceCase(status)}</Status>;
}

export function VersionStatus({ version: { State } }: { version: GuardedVersion }) {
  if (State === 'trial') return <Badge tone="accent" icon="pulse">On trial</Badge>;
  return <Status status={State === 'released' ? 'ok' : State === 'rejected' ? 'error' : 'skipped'}>{sentenceCase(State)}</Status>;
}

export const versionSubject = ({ Service, Version }: VersionName) => `${Service}: version ${Version}`;

export const versionStates: Record<GuardedVersion['State'], string> = {
  waiting: 'Its trial begins once one of its instances is ready and no other trial of the service runs.',
  trial: 'Its instances are held, and get a share of the calls.',
  released: 'Its instances serve like any other, and are never held again.',
  rejected: 'Its instances stay held, and get calls only as a last resort. Roll the deployment back, or retry or promote the version.',
};

export function subject({ ID, Canary, Deployment, Entries: [first, ...rest] }: RolloutReport) {
  if (Deployment) return versionSubject(Deployment);
  if (Canary) return `${Canary.Service}: ${Canary.Stable} → ${Canary.Canary}`;
  if (!first) return ID;
  return `${first.Kind} ${first.Name}${rest.length > 0 ? ` and ${rest.length} more` : ''}`;
}

/** The progress of a running rollout, or why it ended. */
function state({ Status: status, Reason, Canary, ElapsedSeconds, DurationSeconds }: RolloutReport) {
  if (status !== 'running') return Reason;
  const time = `${Math.round(Math.min(ElapsedSeconds, DurationSeconds))} of ${Math.round(DurationSeconds)} s`;
  return Canary ? `Step ${Canary.Step + 1} of ${Canary.Steps.length}, at ${Canary.Weight}%: ${time}` : `Observed for ${time}`;
}

/** A deployment's sentences quote the name of its version, which must not pass for a command. */
export function State({ rollout }: { rollout: RolloutReport }) {
  return rollout.Deployment ? <>{state(rollout)}</> : <Prose>{state(rollout)}</Prose>;
}
