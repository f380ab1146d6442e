import { address, type CatalogNode, type Check, type Instance, type NodeService } from '../../api/catalog';
import { useApi } from '../../api/useQuery';
import { route, useScope } from '../../lib/router';
import { Checks } from '../../components/Checks';
import { Loaded, Notice } from '../../components/Notice';
import { Card, Facts, Page } from '../../components/Page';
import { ServiceLink } from '../../components/Stats';
import { Badge } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { qualify } from '../../lib/names';
import { withParams } from '../../lib/url';
import { Health, severity } from './Health';

type NodeDetails = CatalogNode & { Services: NodeService[]; Checks: Check[] };

const idOf = ({ ID, Namespace }: NodeService) => qualify({ Name: ID, Namespace });

/** A sidecar has no page of its own, so it counts as the service that it proxies. */
const serviceOf = ({ Service: { Service, Proxy, Namespace } }: Instance) =>
  qualify({ Name: Proxy?.DestinationServiceName || Service, Namespace });

const columns: Column<Instance>[] = [
  {
    header: 'Service',
    sort: serviceOf,
    cell: (row) => <span class="inline"><ServiceLink name={serviceOf(row)} />{row.Service.Kind && <Badge>{row.Service.Kind}</Badge>}</span>,
  },
  { header: 'Instance', sort: (row) => row.Service.ID, cell: (row) => <span class="wrap">{row.Service.ID}</span> },
  { header: 'Address', optional: true, cell: (row) => <code>{address(row)}</code> },
  { header: 'Checks', sort: (row) => -severity(row.Checks), cell: (row) => (row.Checks[0] ? <Checks checks={row.Checks} /> : 'None') },
];

function Details({ node }: { node: NodeDetails }) {
  const instances = new Map<string, Instance>(node.Services.map((Service) => [idOf(Service), { Node: node, Service, Checks: [] }]));
  for (const check of node.Checks) instances.get(qualify({ ...check, Name: check.ServiceID }))?.Checks.push(check);
  const own = node.Checks.filter((check) => !check.ServiceID);
  const meta = Object.entries(node.Meta ?? {}).filter(([, value]) => value);
  return (
    <>
      <Card title="Node checks">
        {own[0] ? <div class="card-body stack tight wrap"><Checks checks={own} /></div> : <p class="card-note">The node has none.</p>}
      </Card>
      <Card title="Services">
        <Table label="Services" columns={columns} rows={[...instances.values()].sort((a, b) => severity(b.Checks) - severity(a.Checks))}
          rowKey={(row) => idOf(row.Service)} empty={<p class="card-note">None in this namespace that your token may read.</p>} />
      </Card>
      {meta.length > 0 && <Card title="Metadata"><Facts facts={Object.fromEntries(meta)} /></Card>}
    </>
  );
}

const missing = <Notice status="warning">This datacenter has no node of this name, or your token may not read it.</Notice>;

export function NodePage() {
  const { name = '' } = route.use().params;
  const query = useApi<NodeDetails | null>(withParams(`/v1/internal/ui/node/${encodeURIComponent(name)}`, { ns: useScope().ns }), 10_000);
  return (
    <Page title={name || 'Node'} parent={{ label: 'Nodes', path: 'nodes' }}
      summary={<>{query.data && <><Health checks={query.data.Checks} /><code>{query.data.Address}</code></>}</>}>
      <Loaded query={query}>{(node) => (node ? <Details node={node} /> : missing)}</Loaded>
    </Page>
  );
}
