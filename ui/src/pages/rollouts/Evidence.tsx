import type { RolloutReport } from '../../api/mesh.generated';
import { Prose } from '../../components/Command';
import { Icon } from '../../components/Icon';
import { Card } from '../../components/Page';
import { Status } from '../../components/Status';
import { plural, sentenceCase } from '../../lib/format';

/** Any other metric is shown under its own name, because the servers may be newer than this page. */
const titles = new Map([['nack', 'Rejected configuration']]);

function Mark({ regressed, passed }: { regressed: boolean; passed: boolean }) {
  if (regressed) return <Status status="error" />;
  // Figures that show no regression can still be the reason why a rollout does not pass.
  return passed ? <Status status="ok" /> : <span class="status"><Icon name="info" label="No regression found" /></span>;
}

export function Evidence({ rollout }: { rollout: RolloutReport }) {
  const passed = ['passed', 'promoted'].includes(rollout.Status);
  const denials = rollout.PredictedDenials
    .map((call) => `Predicted denial: ${call.Source} → ${call.Destination}, ${plural(call.Count, 'call')}.`);
  const notes = [...denials, ...rollout.Notes];
  return (
    <Card title="Evidence">
      {rollout.Evidence.length === 0 && <p class="card-note">No calls have been compared.</p>}
      <ul class="rows">
        {rollout.Evidence.map(({ Metric, Regressed, Message }, index) => (
          <li key={index} class="finding">
            <Mark regressed={Regressed} passed={passed} />
            <div><strong>{titles.get(Metric) ?? sentenceCase(Metric)}</strong><p>{Message}</p></div>
          </li>
        ))}
      </ul>
      {notes.length > 0 && (
        <ul class="card-footer stack tight muted wrap">{notes.map((note) => <li key={note}><Prose>{note}</Prose></li>)}</ul>
      )}
    </Card>
  );
}
