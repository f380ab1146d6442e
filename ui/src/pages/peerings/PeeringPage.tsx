import { list } from '../../api/client';
import type { Peering } from '../../api/peerings';
import { useQuery } from '../../api/useQuery';
import { entryHref, route } from '../../lib/router';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Loaded, Notice, PartialList } from '../../components/Notice';
import { Card, Facts, Page } from '../../components/Page';
import { ServiceLink } from '../../components/Stats';
import { Table, type Column } from '../../components/Table';
import { Time } from '../../components/Time';
import { plural } from '../../lib/format';
import { matches, withPeer } from '../../lib/names';
import { InstanceHealth } from './InstanceHealth';
import { PeeringState, problem } from './State';

/** Each row asks for its own instances, which keeps a peer with thousands of services cheap to show. */
const pageSize = 10;

const columns: Column<string>[] = [
  { header: 'Service', sort: (name) => name, cell: (name) => <ServiceLink name={name} /> },
  { header: 'Instances', cell: (name) => <InstanceHealth service={name} /> },
];

function Services({ label, names, none }: { label: string; names: string[]; none: string }) {
  const filter = useFilter();
  return (
    <Table label={label} columns={columns} rows={names.filter((name) => matches(filter, name))} rowKey={(name) => name}
      pageSize={pageSize} empty={names.length > 0 ? <NoMatch /> : <p class="card-note">{none}</p>} />
  );
}

const addresses = (all: string[]) => all.length > 0 && all.map((address) => <div key={address}><code>{address}</code></div>);

function Details({ peering }: { peering: Peering }) {
  const { Name, Remote, PeerServerAddresses } = peering;
  const { ImportedServices, ExportedServices, OmittedServices, LastHeartbeat, LastError } = peering.StreamStatus;
  return (
    <>
      {problem(peering) && <Notice status="warning" title={problem(peering)}>{LastError}</Notice>}
      {OmittedServices > 0 && (
        <Notice status="warning">The peer exports {plural(OmittedServices, 'service')} more than this mesh can import.</Notice>
      )}
      <div class="card">
        <Facts facts={{
          State: <PeeringState peering={peering} />,
          'Last heartbeat': LastHeartbeat !== null && <Time value={LastHeartbeat} />,
          Datacenter: Remote.Datacenter || undefined,
          'Trust domain': Remote.TrustDomain !== '' && <code>{Remote.TrustDomain}</code>,
          'Mesh gateways': addresses(Remote.MeshGateways),
          'Dialed at': addresses(PeerServerAddresses),
        }} />
      </div>
      <div class="grid two">
        <Card title="Imported services">
          <Services label="Imported services" names={ImportedServices.map((service) => withPeer(service, Name))}
            none={`No service is imported from ${Name}.`} />
        </Card>
        <Card title="Exported services" actions={<a href={entryHref('exported-services', 'default')}>Config entry</a>}>
          <Services label="Exported services" names={ExportedServices} none={`No service is exported to ${Name}.`} />
        </Card>
      </div>
    </>
  );
}

export function PeeringPage() {
  const { name = '' } = route.use().params;
  const query = useQuery('', (signal) => list<Peering>('/v1/peerings', signal));
  const peering = query.data?.items.find(({ Name }) => Name === name);
  return (
    <Page title={name || 'Peering'} parent={{ label: 'Peerings', path: 'peerings' }} actions={<Filter label="Filter services" />}>
      {query.data?.partial && <PartialList />}
      <Loaded query={query}>
        {() => (peering ? <Details peering={peering} /> : <div class="card"><Empty icon="external" title="No such peering" /></div>)}
      </Loaded>
    </Page>
  );
}
