import { isFailingCheck, type CatalogNode, type Check } from '../../api/catalog';
import { get, list } from '../../api/client';
import { useQuery } from '../../api/useQuery';
import { nodeHref, useScope } from '../../lib/router';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Loaded, PartialList } from '../../components/Notice';
import { Page } from '../../components/Page';
import { Table, type Column } from '../../components/Table';
import { count, none, plural } from '../../lib/format';
import { matches } from '../../lib/names';
import { withParams } from '../../lib/url';
import { Health, severity } from './Health';

type Row = CatalogNode & { failing: Check[] };

const maxNamed = 3;

function failures({ failing }: Row) {
  const names = failing.slice(0, maxNamed).map(({ ServiceID, Name }) => (ServiceID ? `${ServiceID}: ${Name}` : Name)).join(', ');
  return failing.length > maxNamed ? `${names} and ${count(failing.length - maxNamed)} more` : names || none;
}

const columns: Column<Row>[] = [
  { header: 'Node', sort: (row) => row.Node, cell: (row) => <a class="name wrap" href={nodeHref(row.Node)}>{row.Node}</a> },
  { header: 'Health', sort: (row) => -severity(row.failing), cell: (row) => <Health checks={row.failing} /> },
  { header: 'Address', optional: true, sort: (row) => row.Address, cell: (row) => <code>{row.Address}</code> },
  { header: 'Failing checks', optional: true, cell: (row) => <span class="muted wrap">{failures(row)}</span> },
];

/** Reads only the failing checks: with every instance and check, the list would be the whole catalog. */
async function load(ns: string, signal: AbortSignal) {
  const checks = (status: string) => get<Check[]>(withParams(`/v1/health/state/${status}`, { ns }), signal);
  const [nodes, ...failing] = await Promise.all([list<CatalogNode>('/v1/catalog/nodes', signal), checks('critical'), checks('warning')]);
  const rows = new Map<string, Row>(nodes.items.map((node) => [node.Node, { ...node, failing: [] }]));
  for (const check of failing.flat().filter(isFailingCheck)) rows.get(check.Node)?.failing.push(check);
  return { ...nodes, items: [...rows.values()].sort((a, b) => severity(b.failing) - severity(a.failing)) };
}

const noNodes = <Empty icon="group" title="No nodes">Listing nodes needs node:read.</Empty>;

export function NodesPage() {
  const [{ ns }, filter] = [useScope(), useFilter()];
  const query = useQuery(ns, (signal) => load(ns, signal), 15_000);
  const nodes = query.data?.items;
  const isShown = (row: Row) =>
    matches(filter, row.Node, row.Address, ...Object.values(row.Meta ?? {}), ...new Set(row.failing.map((check) => check.Status)));
  const summary = nodes && `${plural(nodes.length, 'node')}, ${count(nodes.filter((row) => row.failing[0]).length)} with failing checks`;
  return (
    <Page title="Nodes" summary={<>{summary}</>} actions={<Filter label="Filter nodes" />}>
      {query.data?.partial && <PartialList />}
      <div class="card">
        <Loaded query={query}>
          {({ items }) => (
            <Table label="Nodes" columns={columns} rows={items.filter(isShown)} rowKey={(row) => row.Node}
              empty={items.length > 0 ? <NoMatch /> : noNodes} />
          )}
        </Loaded>
      </div>
    </Page>
  );
}
