import type { EdgeTraffic, EdgeTrafficReport, ServiceTraffic } from '../../api/mesh.generated';
import { useApi } from '../../api/useQuery';
import { serviceHref, useScope } from '../../lib/router';
import { Gaps, Loaded } from '../../components/Notice';
import { Card } from '../../components/Page';
import { Flags, ServiceLink, statColumns } from '../../components/Stats';
import { Badge } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { TrafficCharts } from '../../components/TrafficCharts';
import { withParams } from '../../lib/url';
import { isExternalHost, isPeered } from '../../lib/names';
import { BreakdownCard } from './BreakdownCard';

type EdgeText = (edge: EdgeTraffic) => string;

const edgeColumns = (header: string, peer: EdgeText, datacenter: EdgeText = (edge) => edge.Datacenter): Column<EdgeTraffic>[] => [
  {
    header,
    sort: peer,
    cell: (edge) => <span class="inline"><ServiceLink name={peer(edge)} />{edge.Subset && <Badge>{edge.Subset}</Badge>}</span>,
  },
  { header: 'Datacenter', optional: true, cell: datacenter },
  {
    header: 'Protocol',
    optional: true,
    cell: ({ Protocol, MutualTLS }) => (
      <span class="inline">{Protocol}<Badge icon={MutualTLS ? 'lock' : 'unlock'}>{MutualTLS ? 'mTLS' : 'No mTLS'}</Badge></span>
    ),
  },
  ...statColumns,
  {
    header: 'Diagnose',
    numeric: true,
    cell: (edge) => edge.Source && !isExternalHost(edge.Destination)
      && <a href={serviceHref(edge.Destination, { tab: 'explain', source: edge.Source })}>Explain</a>,
  },
];

const callerColumns = edgeColumns('Caller', (edge) => edge.Source, (edge) => edge.SourceDatacenter);
const upstreamColumns = edgeColumns('Upstream', (edge) => edge.Destination);
const subsetColumns: Column<ServiceTraffic['Subsets'][number]>[] = [
  { header: 'Subset', cell: (row) => (row.Subset ? <span class="name">{row.Subset}</span> : <span class="muted">No subset</span>) },
  { header: 'Datacenter', cell: (row) => row.Datacenter },
  ...statColumns,
];

const edgeKey = (edge: EdgeTraffic) =>
  [edge.Source, edge.SourceDatacenter, edge.Destination, edge.Datacenter, edge.Subset, edge.Protocol, edge.MutualTLS].join(' ');

export function TrafficTab({ name, service }: { name: string; service?: ServiceTraffic }) {
  const url = withParams('/v1/mesh/traffic/edges', { service: name, ns: '*', window: useScope().window });
  const query = useApi<EdgeTrafficReport>(url);
  const subsets = service?.Subsets ?? [];
  return (
    <>
      {query.data && <Gaps window={query.data.Window} />}
      <TrafficCharts service={name} />
      {!isPeered(name) && <BreakdownCard name={name} edges={query.data?.Edges ?? []} shownGaps={query.data?.Window.Gaps ?? []} />}
      {(subsets.length > 1 || subsets[0]?.Subset) && (
        <Card title="Subsets">
          <Table label="Subsets" columns={subsetColumns} rows={subsets} rowKey={(row) => `${row.Subset} ${row.Datacenter}`} />
        </Card>
      )}
      <Loaded query={query}>
        {({ Edges }) => (
          <>
            <Card title="Callers">
              <Table label="Callers" columns={callerColumns} rows={Edges.filter((edge) => edge.Destination === name)} rowKey={edgeKey}
                pageSize={15} empty={<p class="card-note">No service called {name} in this time window.</p>} />
            </Card>
            <Card title="Upstreams">
              <Table label="Upstreams" columns={upstreamColumns} rows={Edges.filter((edge) => edge.Source === name)} rowKey={edgeKey}
                pageSize={15} empty={<p class="card-note">{name} called no service in this time window.</p>} />
            </Card>
          </>
        )}
      </Loaded>
      {service && Object.keys(service.Stats.Flags).length > 0 && <Card title="Response flags"><Flags stats={service.Stats} /></Card>}
    </>
  );
}
