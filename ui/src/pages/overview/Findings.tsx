import { useState } from 'preact/hooks';
import { failingCalls } from '../../api/health';
import type { CheckFinding, EdgeTraffic, MeshCheckReport } from '../../api/mesh.generated';
import { pauseAfter } from '../../api/refresh';
import { successStatus } from '../../api/traffic';
import { useApi, type Query } from '../../api/useQuery';
import { Code, Fix, Prose } from '../../components/Command';
import { Empty } from '../../components/Empty';
import { Loaded } from '../../components/Notice';
import { Card } from '../../components/Page';
import { Status } from '../../components/Status';
import { count, percent, plural, shellWord } from '../../lib/format';

const callFindings = (edges: EdgeTraffic[]) => failingCalls(edges).map(({ Source, Destination, ratio }): CheckFinding => ({
  Status: successStatus(ratio),
  Subject: `${Source || 'Outside the mesh'} → ${Destination}`,
  Message: `${percent(1 - ratio)} of the calls failed in this time window.`,
  Details: [],
  Fix: Source && Source !== 'unknown'
    ? `Run \`konsulctl explain ${shellWord(Source)} ${shellWord(Destination)}\` to find the cause.`
    : `Run \`konsulctl tap ${shellWord(Destination)}\` to see the requests.`,
}));

interface FindingsProps {
  edges: Query<{ Edges: EdgeTraffic[] }>;
}

function Report({ report: { Checks }, edges }: FindingsProps & { report: MeshCheckReport }) {
  const [limit, setLimit] = useState(5);
  // The check judges the calls of the last minute. The edges add those that failed earlier in the time window.
  const judged = new Set(Checks.find((check) => check.ID === 'calls')?.Findings.map((finding) => finding.Subject));
  const others = (edges.data?.Edges ?? []).filter(({ Source, Destination }) => !judged.has(`${Source} => ${Destination}`));
  const findings = Checks
    .flatMap((check) => check.Findings)
    .concat(callFindings(others))
    .filter(({ Status }) => Status === 'error' || Status === 'warning')
    .sort((a, b) => Number(b.Status === 'error') - Number(a.Status === 'error'));
  const omitted = Checks.reduce((sum, check) => sum + check.OmittedFindings, 0);
  const [passed, skipped] = ['ok', 'skipped'].map((status) => Checks.filter((check) => check.Status === status).length);
  return (
    <>
      {findings.length === 0 ? <Loaded query={edges}>{() => <Empty icon="ok" title="No problems found" />}</Loaded> : (
        <ul class="rows">
          {findings.slice(0, limit).map((finding, index) => (
            <li key={index} class="finding">
              <Status status={finding.Status} />
              <div>
                <strong>{finding.Subject}</strong>
                <p><Prose>{finding.Message}</Prose></p>
                {finding.Details.map((detail, at) => <p key={at} class="muted small"><Prose>{detail}</Prose></p>)}
                <Fix>{finding.Fix}</Fix>
              </div>
            </li>
          ))}
          {findings.length > limit && (
            <li><button class="button" onClick={() => setLimit(limit + 50)}>Show more ({count(findings.length - limit)})</button></li>
          )}
          {findings.length <= limit && omitted > 0 && <li class="muted">and {plural(omitted, 'more finding')}</li>}
        </ul>
      )}
      <details class="card-footer">
        <summary>{passed} of {plural(Checks.length, 'check')} passed{skipped ? `, ${skipped} skipped` : ''}</summary>
        <ul class="checks">
          {Checks.map((check) => (
            <li key={check.ID}>
              <Status status={check.Status} />
              <span>{check.Description}{check.Status === 'skipped' && <small>{check.Findings[0]?.Message}</small>}</span>
            </li>
          ))}
        </ul>
      </details>
    </>
  );
}

export function Findings({ edges }: FindingsProps) {
  const query = useApi<MeshCheckReport>('/v1/mesh/check', (loadMs) => pauseAfter(loadMs, 15_000));
  return (
    <Card title="Findings" actions={<Code>konsulctl check</Code>}>
      <Loaded query={query}>{(report) => <Report report={report} edges={edges} />}</Loaded>
    </Card>
  );
}
