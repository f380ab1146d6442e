import { get } from '../../api/client';
import { successRate } from '../../api/health';
import { changesUrl, type TimedChange } from '../../api/history';
import type { CallRates, CallStats, CanaryProgress, RolloutReport, TrafficSeries } from '../../api/mesh.generated';
import { pointTimes, seriesUrl } from '../../api/traffic';
import { useQuery } from '../../api/useQuery';
import { Chart, ChartCard } from '../../components/Chart';
import { Gaps, Loaded, Notice } from '../../components/Notice';
import { duration, latency, none, percent, rate } from '../../lib/format';

/** The servers keep traffic for an hour. */
const maxSeconds = 3600;
const minSeconds = 120;

interface Comparison {
  stable: TrafficSeries;
  canary: TrafficSeries;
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

async function load(rollout: RolloutReport, { Service, Stable, Canary }: CanaryProgress, signal: AbortSignal): Promise<Comparison> {
  const seconds = Math.min(maxSeconds, Math.max(minSeconds, 60 * Math.ceil(secondsSince(rollout.StartedAt) / 60)));
  const window = `${seconds}s`;
  const series = (subset: string) => get<TrafficSeries>(seriesUrl({ to: Service, subset, window }), signal);
  const [stable, canary, changes] = await Promise.all([
    series(Stable), series(Canary), get<TimedChange[]>(changesUrl({ service: Service, ns: '*', window, limit: 100 }), signal),
  ]);
  return { stable, canary, changes, seconds };
}

function MetricChart({ metric, plan, comparison }: { metric: Metric; plan: CanaryProgress; comparison: Comparison }) {
  const { stable, canary, changes } = comparison;
  // The two series are separate responses, so one can have a step that the other lacks.
  const values = ({ Points }: TrafficSeries) => {
    const byTime = new Map(Points.map((point) => [point.Time, point]));
    return canary.Points.map(({ Time }) => {
      const { Stats, PerSecond } = byTime.get(Time) ?? {};
      return Stats && PerSecond ? metric.value(Stats, PerSecond) : null;
    });
  };
  const total = ({ Total }: TrafficSeries) => {
    const value = Total ? metric.value(Total, Total) : null;
    return value === null ? none : metric.format(value);
  };
  return (
    <ChartCard title={metric.title} value={total(canary)} unit={`canary · ${total(stable)} stable`}>
      <Chart label={`${metric.title} of canary and stable`} times={pointTimes(canary)} changes={changes} format={metric.format} lines={[
        { label: `Canary ${plan.Canary}`, color: 'violet', values: values(canary) },
        { label: `Stable ${plan.Stable}`, color: 'teal', values: values(stable), dashed: true },
      ]} />
    </ChartCard>
  );
}

function Charts({ rollout, plan }: { rollout: RolloutReport; plan: CanaryProgress }) {
  return (
    <Loaded query={useQuery(rollout.ID, (signal) => load(rollout, plan, signal))}>
      {(comparison) => {
        // An older server ignores the subset, and would show the whole service as both lines.
        if (!comparison.stable.Subset || !comparison.canary.Subset) {
          return <Notice status="info">Comparing the canary with the stable subset needs a newer version of konsul-server.</Notice>;
        }
        return (
          <>
            <Gaps window={comparison.canary.Window} />
            <div class="grid three">
              {metrics.map((metric) => <MetricChart key={metric.title} metric={metric} plan={plan} comparison={comparison} />)}
            </div>
            <p class="muted small">
              The last {duration(comparison.seconds)}, as reported by the callers in this datacenter that your token may read.
            </p>
          </>
        );
      }}
    </Loaded>
  );
}

/** The canary against the stable subset since the rollout began, for as long as the servers have that traffic. */
export function CanaryCharts({ rollout }: { rollout: RolloutReport }) {
  const isExpired = rollout.EndedAt !== null && secondsSince(rollout.EndedAt) > maxSeconds;
  return rollout.Canary && !isExpired ? <Charts rollout={rollout} plan={rollout.Canary} /> : null;
}
