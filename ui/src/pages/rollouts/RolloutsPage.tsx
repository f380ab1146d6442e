import { list } from '../../api/client';
import type { RolloutReport } from '../../api/mesh.generated';
import { useQuery } from '../../api/useQuery';
import { rolloutHref, useScope } from '../../lib/router';
import { Prose } from '../../components/Command';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Loaded, PartialList } from '../../components/Notice';
import { Page } from '../../components/Page';
import { Table, type Column } from '../../components/Table';
import { Time } from '../../components/Time';
import { matches } from '../../lib/names';
import { withParams } from '../../lib/url';
import { RolloutStatus, state, subject } from './Summary';

const columns: Column<RolloutReport>[] = [
  { header: 'Rollout', sort: subject, cell: (rollout) => <a class="name" href={rolloutHref(rollout.ID)}>{subject(rollout)}</a> },
  { header: 'Status', sort: (rollout) => rollout.Status, cell: (rollout) => <RolloutStatus rollout={rollout} /> },
  { header: 'Started', sort: (rollout) => rollout.StartedAt, cell: (rollout) => <Time value={rollout.StartedAt} /> },
  { header: 'Details', optional: true, cell: (rollout) => <span class="muted wrap"><Prose>{state(rollout)}</Prose></span> },
];

const noRollouts = (
  <Empty icon="refresh" title="No rollouts" command="konsulctl config apply routes.yaml --guard">
    The servers watch the calls that a guarded change affects, and revert it if they get worse.
  </Empty>
);

export function RolloutsPage() {
  const [{ ns }, filter] = [useScope(), useFilter()];
  const query = useQuery(ns, (signal) => list<RolloutReport>(withParams('/v1/mesh/rollouts', { ns }), signal));
  const isShown = (one: RolloutReport) =>
    matches(filter, subject(one), one.Status, one.RevisionName, one.Username || '', ...one.Entries.map(({ Name }) => Name));
  return (
    <Page title="Rollouts" summary="Guarded changes and canary releases" actions={<Filter label="Filter rollouts" />}>
      {query.data?.partial && <PartialList />}
      <div class="card">
        <Loaded query={query}>
          {({ items }) => (
            <Table label="Rollouts" columns={columns} rows={items.filter(isShown)} rowKey={(rollout) => rollout.ID}
              empty={items.length > 0 ? <NoMatch /> : noRollouts} />
          )}
        </Loaded>
      </div>
    </Page>
  );
}
