import { syncState } from '../../api/cluster';
import type { ProxyConnection } from '../../api/mesh.generated';
import { useApi } from '../../api/useQuery';
import { useScope } from '../../lib/router';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Loaded } from '../../components/Notice';
import { Page } from '../../components/Page';
import { ServiceLink } from '../../components/Stats';
import { Status } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { Time } from '../../components/Time';
import { count } from '../../lib/format';
import { matches, split } from '../../lib/names';

const states = {
  rejected: <Status status="error">Rejected</Status>,
  stale: <Status status="warning">Stale</Status>,
  synced: <Status status="ok">Synced</Status>,
};

function Updates({ proxy: { Resources } }: { proxy: ProxyConnection }) {
  const total = (field: 'Sent' | 'Acked') => count(Resources.reduce((sum, type) => sum + type[field], 0));
  return (
    <>
      <details>
        <summary>{total('Acked')} of {total('Sent')} acknowledged</summary>
        <ul class="flags">{Resources.map(({ Type, Acked, Sent }) => <li key={Type}><span>{Type}</span>{Acked} / {Sent}</li>)}</ul>
      </details>
      {Resources.map(({ Type, LastNackError }) => LastNackError && <samp key={Type}>{Type}: {LastNackError}</samp>)}
    </>
  );
}

const columns: Column<ProxyConnection>[] = [
  { header: 'Proxy', sort: (proxy) => proxy.ProxyID, cell: (proxy) => <span class="name">{proxy.ProxyID}</span> },
  { header: 'Status', sort: syncState, cell: (proxy) => states[syncState(proxy)] },
  { header: 'Service', sort: (proxy) => proxy.Service, cell: (proxy) => <ServiceLink name={proxy.Service} /> },
  { header: 'Node', optional: true, sort: (proxy) => proxy.Node, cell: (proxy) => proxy.Node },
  { header: 'Connected', optional: true, sort: (proxy) => proxy.ConnectedSince, cell: (proxy) => <Time value={proxy.ConnectedSince} /> },
  { header: 'Updates', cell: (proxy) => <Updates proxy={proxy} /> },
];

const noProxies = (
  <Empty icon="proxy" title="No proxy is connected" command="konsul-proxy sidecar --service web --service-port 8080">
    Sidecars and gateways appear here while they stream their configuration from a server.
  </Empty>
);

export function ProxiesPage() {
  const query = useApi<ProxyConnection[]>('/v1/mesh/proxies');
  const [{ ns }, filter] = [useScope(), useFilter()];
  const isShown = (proxy: ProxyConnection) => (ns === '*' || split(proxy.Service).Namespace === ns)
    && matches(filter, proxy.ProxyID, proxy.Service, proxy.Node, syncState(proxy));
  return (
    <Page title="Proxies" summary="Connected sidecars and gateways, and whether they run the latest configuration"
      actions={<Filter label="Filter proxies" />}>
      <div class="card">
        <Loaded query={query}>
          {(proxies) => (
            <Table label="Proxies" columns={columns} rows={proxies.filter(isShown)} empty={filter ? <NoMatch /> : noProxies}
              rowKey={(proxy) => [proxy.Node, proxy.Service, proxy.ProxyID, proxy.ConnectedSince].join(' ')} />
          )}
        </Loaded>
      </div>
    </Page>
  );
}
