import { shownSuccess } from '../api/health';
import type { CallStats } from '../api/mesh.generated';
import { latencyOf, type Percentile, successStatus } from '../api/traffic';
import { serviceHref } from '../lib/router';
import { count, latency, none, percent, rate } from '../lib/format';
import { isExternalHost } from '../lib/names';
import { Badge, Status } from './Status';
import type { Column } from './Table';

/** Callers outside the mesh have no name, and wildcards no page. */
export function ServiceLink({ name }: { name: string }) {
  if (!name || name === 'unknown') return <span class="muted">Outside the mesh</span>;
  if (name.includes('*') || isExternalHost(name)) return <span class="name">{name}</span>;
  return <a class="name" href={serviceHref(name)}>{name}</a>;
}

export function SuccessRate({ stats }: { stats: CallStats }) {
  const ratio = shownSuccess(stats);
  if (ratio === null) return <>{none}</>;
  return successStatus(ratio) === 'ok' ? <>{percent(ratio)}</> : <Status status={successStatus(ratio)}>{percent(ratio)}</Status>;
}

export const Denied = ({ stats }: { stats: CallStats }) =>
  stats.Denied > 0 ? <Badge tone="error" icon="deny">{count(stats.Denied)}</Badge> : <>{none}</>;

/** Requests per second, or the number of connections for plain TCP. */
export function throughput({ Requests, RequestsPerSecond, Connections, OpenConnections }: CallStats) {
  if (Requests > 0) return `${rate(RequestsPerSecond)} rps`;
  const connections = Math.max(Connections, OpenConnections ?? 0);
  return connections > 0 ? `${count(connections)} conn` : none;
}

const latencyColumn = (percentile: Percentile): Column<{ Stats: CallStats }> => ({
  header: `p${percentile}`,
  numeric: true,
  optional: true,
  sort: (row) => latencyOf(row.Stats, percentile),
  cell: (row) => latency(latencyOf(row.Stats, percentile)),
});

export const statColumns: Column<{ Stats: CallStats }>[] = [
  { header: 'Rate', numeric: true, sort: (row) => row.Stats.RequestsPerSecond, cell: (row) => throughput(row.Stats) },
  { header: 'Success', numeric: true, sort: (row) => shownSuccess(row.Stats), cell: (row) => <SuccessRate stats={row.Stats} /> },
  latencyColumn(50),
  latencyColumn(95),
  latencyColumn(99),
  { header: 'Denied', numeric: true, sort: (row) => row.Stats.Denied, cell: (row) => <Denied stats={row.Stats} /> },
];

const flagMeanings: Record<string, string | undefined> = {
  UH: 'No healthy upstream',
  UF: 'Upstream connection failure',
  UO: 'Circuit breaker or concurrency limit reached',
  OM: 'Proxy short of memory',
  UC: 'Upstream closed the connection',
  UT: 'Upstream timeout',
  NR: 'No route',
  RL: 'Rate limited',
  FI: 'Injected fault',
  DPE: 'Downstream protocol error',
  DC: 'Client disconnected',
  INT: 'Denied by an intention',
  NI: 'The proxy has no certificate',
  REJ: 'The version is rejected',
};

export function Flags({ stats }: { stats: CallStats }) {
  const flags = Object.entries(stats.Flags);
  return flags.length === 0 ? null : (
    <ul class="flags">
      {flags.map(([flag, total]) => <li key={flag}><code>{flag}</code><span>{flagMeanings[flag]}</span>{count(total)}</li>)}
    </ul>
  );
}

export const Flag = ({ flag }: { flag: string }) => <code title={flagMeanings[flag]}>{flag}</code>;
