import { list } from '../../api/client';
import type { Peering } from '../../api/peerings';
import { useQuery } from '../../api/useQuery';
import { peeringHref } from '../../lib/router';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Loaded, PartialList } from '../../components/Notice';
import { Page } from '../../components/Page';
import { Table, type Column } from '../../components/Table';
import { count } from '../../lib/format';
import { matches } from '../../lib/names';
import { PeeringState, problem } from './State';

const countColumn = (header: string, field: 'ImportedServices' | 'ExportedServices'): Column<Peering> => ({
  header,
  numeric: true,
  sort: (peering) => peering.StreamStatus[field].length,
  cell: (peering) => count(peering.StreamStatus[field].length),
});

const columns: Column<Peering>[] = [
  { header: 'Peer', sort: (peering) => peering.Name, cell: ({ Name }) => <a class="name" href={peeringHref(Name)}>{Name}</a> },
  { header: 'State', sort: (peering) => peering.State, cell: (peering) => <PeeringState peering={peering} /> },
  {
    header: 'Details',
    optional: true,
    cell: (peering) => <span class="muted wrap">{peering.StreamStatus.LastError || problem(peering)}</span>,
  },
  countColumn('Imported', 'ImportedServices'),
  countColumn('Exported', 'ExportedServices'),
];

const noPeerings = (
  <Empty icon="external" title="No peerings" command="konsulctl peering generate-token PEER">
    A peering joins two independent meshes, which share only the services that they export.
  </Empty>
);

export function PeeringsPage() {
  const query = useQuery('', (signal) => list<Peering>('/v1/peerings', signal));
  const filter = useFilter();
  const isShown = ({ Name, State }: Peering) => matches(filter, Name, State);
  return (
    <Page title="Peerings" summary="Other meshes, and the services shared with them" actions={<Filter label="Filter peerings" />}>
      {query.data?.partial && <PartialList />}
      <div class="card">
        <Loaded query={query}>
          {({ items }) => (
            <Table label="Peerings" columns={columns} rows={items.filter(isShown)} rowKey={(peering) => peering.Name}
              empty={items.length > 0 ? <NoMatch /> : noPeerings} />
          )}
        </Loaded>
      </div>
    </Page>
  );
}
