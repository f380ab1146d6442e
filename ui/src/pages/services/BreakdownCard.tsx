import { hasStatus } from '../../api/client';
import type { EdgeTraffic, ObservedWindow, TrafficBreakdown } from '../../api/mesh.generated';
import { useApi } from '../../api/useQuery';
import { route, setParams, useScope } from '../../lib/router';
import { Segmented, Select } from '../../components/Form';
import { Gaps, Loaded, Notice } from '../../components/Notice';
import { Card } from '../../components/Page';
import { statColumns } from '../../components/Stats';
import { Table, type Column } from '../../components/Table';
import { count, none } from '../../lib/format';
import { withParams } from '../../lib/url';

type Row = TrafficBreakdown['Rows'][number];

const dimensions = [['route', 'Route'], ['status', 'Status'], ['instance', 'Instance']] as const;

/** Leaves out the figures that no row has. */
const columns = (header: string, rows: Row[]): Column<Row>[] => [
  { header, sort: (row) => row.Key, cell: (row) => <code class="wrap">{row.Key}</code> },
  { header: 'Errors', numeric: true, sort: (row) => row.Stats.Errors, cell: ({ Stats }) => (Stats.Errors ? count(Stats.Errors) : none) },
  ...statColumns.filter((column) => rows.some((row) => column.sort?.(row) !== null)),
];

export function BreakdownCard({ name, edges, shownGaps }: { name: string; edges: EdgeTraffic[]; shownGaps: ObservedWindow['Gaps'] }) {
  const { by: wanted, from = '' } = route.use().params;
  const [by, header] = dimensions.find(([id]) => id === wanted) ?? dimensions[0];
  const query = useApi<TrafficBreakdown>(withParams('/v1/mesh/traffic/breakdown', { by, service: name, from, window: useScope().window }));
  const callers = new Set([from, ...edges.filter((edge) => edge.Destination === name).map((edge) => edge.Source)].filter(Boolean).sort());
  const gaps = query.data?.Window.Gaps.filter((gap) => !shownGaps.some(({ Kind }) => Kind === gap.Kind)) ?? [];
  const actions = (
    <>
      <Select label="Caller" value={from} options={[['', 'All callers'], ...[...callers].map((caller) => [caller, caller] as const)]}
        onChange={(value) => setParams({ from: value })} />
      <Segmented label="Break down by" value={by} options={dimensions} onChange={(value) => setParams({ by: value })} />
    </>
  );
  return (
    <Card title="Inbound calls" actions={actions}>
      {query.data && <Gaps window={{ ...query.data.Window, Gaps: gaps }} />}
      {by === 'route' && hasStatus(query.error, 403) ? (
        <Notice status="info">Routes show paths, so they need service:write or intentions:write. Choose Status or Instance.</Notice>
      ) : (
        <Loaded query={query}>
          {({ Rows }) => (
            <Table label={`Calls by ${by}`} columns={columns(header, Rows)} rows={Rows} rowKey={(row) => Rows.indexOf(row)} pageSize={10}
              empty={<p class="card-note">No calls were reported by {by} in this time window.</p>} />
          )}
        </Loaded>
      )}
      {query.data?.Rows.some((row) => row.Caller) && (
        <p class="card-footer muted">Rows marked “at” a caller were counted by that caller’s proxy.</p>
      )}
    </Card>
  );
}
