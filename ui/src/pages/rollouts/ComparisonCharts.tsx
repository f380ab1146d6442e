import { get } from '../../api/client';
import { successRate } from '../../api/health';
import { changesUrl, type TimedChange } from '../../api/history';
import type { CallRates, CallStats, RolloutReport, TrafficSeries } from '../../api/mesh.generated';
import { pointTimes, seriesUrl } from '../../api/traffic';
import { useQuery } from '../../api/useQuery';
import { Chart, ChartCard } from '../../components/Chart';
import { Gaps, Loaded } from '../../components/Notice';
import { duration, latency, none, percent, rate } from '../../lib/format';
import type { Params } from '../../lib/url';

/** The servers keep traffic for an hour. */
const maxSeconds = 3600;
const minSeconds = 120;

/** Some of a service's calls. */
interface Arm {
  /** Such as "canary". */
  word: string;
  label: string;
  /** Selects its series. */
  params: Params;
}

/** The calls that a rollout judges, and those that it compares them with. */
interface Plan {
  service: string;
  judged: Arm;
  control: Arm;
}

interface Comparison {
  control: TrafficSeries;
  judged: TrafficSeries;
  changes: TimedChange[];
  seconds: number;
}

interface Metric {
  title: string;
  value: (stats: CallStats, counts: CallRates) => number | null;
  format: (value: number) => string;
}

function errorRate(counts: CallRates) {
  const success = successRate([counts]);
  return success === null ? null : 1 - success;
}

const metrics: Metric[] = [
  { title: 'Requests per second', value: (stats) => stats.RequestsPerSecond, format: rate },
  { title: 'Error rate', value: (_stats, counts) => errorRate(counts), format: percent },
  { title: 'Latency (p95)', value: (stats) => stats.LatencyP95Ms, format: latency },
];

const secondsSince = (time: string) => (Date.now() - Date.parse(time)) / 1000;

function plansOf({ Canary, Deployment }: RolloutReport): Plan[] {
  if (Canary) {
    const judged = { word: 'canary', label: `Canary ${Canary.Canary}`, params: { subset: Canary.Canary } };
    const control = { word: 'stable', label: `Stable ${Canary.Stable}`, params: { subset: Canary.Stable } };
    return [{ service: Canary.Service, judged, control }];
  }
  const judged = { word: 'held', label: 'Held instances', params: { instances: 'held' } };
  const control = { word: 'others', label: 'Other instances', params: { instances: 'other' } };
  return (Deployment?.Services ?? []).map((service) => ({ service, judged, control }));
}

async function load(rollout: RolloutReport, plan: Plan, signal: AbortSignal): Promise<Comparison> {
  const seconds = Math.min(maxSeconds, Math.max(minSeconds, 60 * Math.ceil(secondsSince(rollout.StartedAt) / 60)));
  const window = `${seconds}s`;
  const series = ({ params }: Arm) => get<TrafficSeries>(seriesUrl({ to: plan.service, ...params, window }), signal);
  const changed = get<TimedChange[]>(changesUrl({ service: plan.service, ns: '*', window, limit: 100 }), signal);
  const [control, judged, changes] = await Promise.all([series(plan.control), series(plan.judged), changed]);
  return { control, judged, changes, seconds };
}

function MetricChart({ metric, plan, comparison }: { metric: Metric; plan: Plan; comparison: Comparison }) {
  const { control, judged, changes } = comparison;
  // The two series are separate responses, so one can have a step that the other lacks.
  const values = ({ Points }: TrafficSeries) => {
    const byTime = new Map(Points.map((point) => [point.Time, point]));
    return judged.Points.map(({ Time }) => {
      const { Stats, PerSecond } = byTime.get(Time) ?? {};
      return Stats && PerSecond ? metric.value(Stats, PerSecond) : null;
    });
  };
  const total = ({ Total }: TrafficSeries) => {
    const value = Total ? metric.value(Total, Total) : null;
    return value === null ? none : metric.format(value);
  };
  const label = `${metric.title} of ${plan.judged.word} and ${plan.control.word}`;
  return (
    <ChartCard title={metric.title} value={total(judged)} unit={`${plan.judged.word} · ${total(control)} ${plan.control.word}`}>
      <Chart label={label} times={pointTimes(judged)} changes={changes} format={metric.format} lines={[
        { label: plan.judged.label, color: 'violet', values: values(judged) },
        { label: plan.control.label, color: 'teal', values: values(control), dashed: true },
      ]} />
    </ChartCard>
  );
}

function Charts({ rollout, plan }: { rollout: RolloutReport; plan: Plan }) {
  return (
    <Loaded query={useQuery(rollout.ID, (signal) => load(rollout, plan, signal))}>
      {(comparison) => (
        <>
          <Gaps window={comparison.judged.Window} />
          <div class="grid three">
            {metrics.map((metric) => <MetricChart key={metric.title} metric={metric} plan={plan} comparison={comparison} />)}
          </div>
          <p class="muted small">
            The last {duration(comparison.seconds)} of the calls to {plan.service}, as reported by the callers in this datacenter that
            your token may read.
          </p>
        </>
      )}
    </Loaded>
  );
}

/** The canary or the held instances against the others since the rollout began, for as long as the servers have that traffic. */
export function ComparisonCharts({ rollout }: { rollout: RolloutReport }) {
  const isExpired = rollout.EndedAt !== null && secondsSince(rollout.EndedAt) > maxSeconds;
  return isExpired ? null : <>{plansOf(rollout).map((plan) => <Charts key={plan.service} rollout={rollout} plan={plan} />)}</>;
}
