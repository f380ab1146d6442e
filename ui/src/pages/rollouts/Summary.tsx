import type { Outcome } from '../../api/diagnostics';
import type { RolloutReport } from '../../api/mesh.generated';
import { Badge, Status } from '../../components/Status';
import { sentenceCase } from '../../lib/format';

const outcomes: Record<string, Outcome | undefined> = {
  passed: 'ok', promoted: 'ok', inconclusive: 'warning', reverted: 'error', failed: 'error',
};

export function RolloutStatus({ rollout: { Status: status } }: { rollout: RolloutReport }) {
  if (status === 'running') return <Badge tone="accent" icon="pulse">Running</Badge>;
  return <Status status={outcomes[status] ?? 'skipped'}>{sentenceCase(status)}</Status>;
}

export function subject({ ID, Canary, Entries: [first, ...rest] }: RolloutReport) {
  if (Canary) return `${Canary.Service}: ${Canary.Stable} → ${Canary.Canary}`;
  if (!first) return ID;
  return `${first.Kind} ${first.Name}${rest.length > 0 ? ` and ${rest.length} more` : ''}`;
}

/** The progress of a running rollout, or why it ended. */
export function state({ Status: status, Reason, Canary, ElapsedSeconds, DurationSeconds }: RolloutReport) {
  if (status !== 'running') return Reason;
  const time = `${Math.round(Math.min(ElapsedSeconds, DurationSeconds))} of ${Math.round(DurationSeconds)} s`;
  return Canary ? `Step ${Canary.Step + 1} of ${Canary.Steps.length}, at ${Canary.Weight}%: ${time}` : `Observed for ${time}`;
}
