import { useQuery } from '../../api/useQuery';
import { entryHref, route, setParams, useScope } from '../../lib/router';
import { authorship } from '../../components/Changes';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, Select, useFilter } from '../../components/Form';
import { ErrorNotice, Loaded, PartialList } from '../../components/Notice';
import { Page } from '../../components/Page';
import { Badge } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { Time } from '../../components/Time';
import { count, none } from '../../lib/format';
import { matches } from '../../lib/names';
import { kinds, loadEntries, maxChanges, type EntryRow } from './entries';

const badges = { '': null, deleted: <Badge icon="trash">Deleted</Badge>, kubernetes: <Badge tone="accent">Kubernetes</Badge> };

const columns: Column<EntryRow>[] = [
  {
    header: 'Name',
    sort: (row) => row.name,
    cell: ({ kind, name, state }) => (
      <span class="inline"><a class="name wrap" href={entryHref(kind, name)}>{name}</a>{badges[state]}</span>
    ),
  },
  { header: 'Kind', sort: (row) => row.kind, cell: (row) => row.kind },
  { header: 'Changed', optional: true, cell: ({ change }) => (change?.Time ? <Time value={change.Time} /> : none) },
  { header: 'Last change', optional: true, cell: ({ change }) => (change?.Time ? <span class="wrap">{authorship(change)}</span> : none) },
];

const noEntries = (
  <Empty icon="file" title="No config entries" command="konsulctl config write routes.yaml">
    Config entries set protocols, routes, splits, intentions and gateways.
  </Empty>
);

export function ConfigPage() {
  const [{ ns }, filter, { params }] = [useScope(), useFilter(), route.use()];
  const kind = kinds.find((known) => known === params.kind) ?? '';
  const query = useQuery(ns, (signal) => loadEntries(ns, signal), 30_000);
  const isShown = (row: EntryRow) => (!kind || row.kind === kind) && matches(filter, row.kind, row.name, row.state);
  const actions = (
    <>
      <Filter label="Filter entries" />
      <Select label="Kind" value={kind} options={[['', 'All kinds'], ...kinds.map((known) => [known, known] as const)]}
        onChange={(value) => setParams({ kind: value })} />
    </>
  );
  return (
    <Page title="Config entries" summary="The mesh’s configuration, last changed first" actions={actions}>
      <Loaded query={query}>
        {({ rows, partial, truncated, historyError }) => (
          <>
            {partial && <PartialList />}
            {historyError && <ErrorNotice title="Changes and deleted entries are not shown" error={historyError} retry={query.reload} />}
            <div class="card">
              <Table label="Config entries" columns={columns} rows={rows.filter(isShown)} rowKey={(row) => `${row.kind} ${row.name}`}
                empty={rows.length > 0 ? <NoMatch /> : noEntries} />
              {truncated && <p class="card-footer muted">Times and deleted entries cover the last {count(maxChanges)} changes.</p>}
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}
