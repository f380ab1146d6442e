import { get } from '../api/client';
import { successRate } from '../api/health';
import { changesUrl, type TimedChange } from '../api/history';
import type { CallRates, CallStats, TrafficSeries } from '../api/mesh.generated';
import { isIdle, latencyOf, pointTimes, seriesUrl } from '../api/traffic';
import { useApi, useQuery } from '../api/useQuery';
import { useScope } from '../lib/router';
import { count, latency, none, percent, rate } from '../lib/format';
import type { Params } from '../lib/url';
import { ChangeList } from './Changes';
import { Chart, ChartCard, type Line } from './Chart';
import { Empty } from './Empty';
import { ErrorNotice, Loaded } from './Notice';
import { SuccessRate } from './Stats';

const maxChanges = 100;

const deniedShare = ({ Requests, Connections, Denied }: CallRates) =>
  Requests + Connections > 0 ? Math.min(1, Denied / (Requests + Connections)) : null;

function Charts({ series, total, changes }: { series: TrafficSeries; total?: CallStats; changes: TimedChange[] }) {
  const { Points } = series;
  const times = pointTimes(series);
  type Value = (stats: CallStats, rates: CallRates) => number | null;
  const line = (label: string, color: Line['color'], value: Value, style?: Partial<Line>): Line =>
    ({ label, color, values: Points.map(({ Stats, PerSecond }) => (Stats && PerSecond ? value(Stats, PerSecond) : null)), ...style });
  const denied = total && total.Denied > 0 ? `${count(total.Denied)} denied` : undefined;
  return (
    <div class="grid three">
      <ChartCard title="Request rate" value={total ? rate(total.RequestsPerSecond) : none} unit="per second">
        <Chart label="Request rate" times={times} changes={changes} format={rate} lines={[
          line('Requests/s', 'accent', (stats) => stats.RequestsPerSecond, { filled: true }),
          line('Connections/s', 'teal', (_, rates) => rates.Connections, { dashed: true }),
        ]} />
      </ChartCard>
      <ChartCard title="Success rate" value={total ? <SuccessRate stats={total} /> : none} unit={denied}>
        <Chart label="Success rate" times={times} changes={changes} format={percent} top={1} lines={[
          line('Success', 'teal', (_, rates) => successRate([rates]), { filled: true }),
          line('Denied', 'error-solid', (_, rates) => deniedShare(rates), { dashed: true }),
        ]} />
      </ChartCard>
      <ChartCard title="Latency" value={latency(total ? latencyOf(total, 99) : null)} unit="p99">
        <Chart label="Latency" times={times} changes={changes} format={latency} lines={[
          line('p50', 'teal', (stats) => latencyOf(stats, 50)),
          line('p95', 'accent', (stats) => latencyOf(stats, 95), { dashed: true }),
          line('p99', 'violet', (stats) => latencyOf(stats, 99)),
        ]} />
      </ChartCard>
    </div>
  );
}

/** The series over `span`, and the total of the same calls in `window`. */
async function load(scope: Params, span: string, window: string, signal: AbortSignal) {
  const read = (length: string) => get<TrafficSeries>(seriesUrl({ ...scope, window: length }), signal);
  const [series, recent] = await Promise.all([read(span), window === span ? null : read(window)]);
  return { series, total: (recent ?? series).Total };
}

/** Rate, success and latency of the calls to one service, or of all calls. The charts cover at least five minutes. */
export function TrafficCharts({ service }: { service?: string }) {
  const { ns, window } = useScope();
  const scope = service ? { to: service } : { ns };
  const span = window === '1m' ? '5m' : window;
  const query = useQuery(JSON.stringify([scope, window]), (signal) => load(scope, span, window, signal));
  const { data: changes = [], error } = useApi<TimedChange[]>(
    changesUrl({ service, ns: service ? '*' : ns, window: span, limit: maxChanges }));
  const idle = (
    <div class="card">
      <Empty icon="pulse" title="No traffic in this time window" command="curl http://127.0.0.1:9191/">
        Charts appear once an app calls {service ?? 'a service'} through an upstream port of its sidecar, such as:
      </Empty>
    </div>
  );
  return (
    <Loaded query={query}>
      {({ series, total }) => (
        <>
          {series.Points.some(({ Stats }) => Stats && !isIdle(Stats)) ? <Charts series={series} total={total} changes={changes} /> : idle}
          {error && !query.error && <ErrorNotice title="Changes are missing from the charts" error={error} />}
          <ChangeList changes={changes} truncated={changes.length === maxChanges} />
        </>
      )}
    </Loaded>
  );
}
