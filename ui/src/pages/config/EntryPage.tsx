import { readEntry } from '../../api/catalog';
import { readHistory } from '../../api/history';
import { useQuery } from '../../api/useQuery';
import { route } from '../../lib/router';
import { Empty } from '../../components/Empty';
import { ErrorNotice, Loaded } from '../../components/Notice';
import { Card, Page } from '../../components/Page';
import { Badge } from '../../components/Status';
import { ConfigPage } from './ConfigPage';
import { Content } from './Diff';
import { kinds } from './entries';
import { History } from './History';
import { Managed } from './Managed';

/** This datacenter's copy, which is readable while the primary is down. */
function WithoutHistory({ kind, name, error }: { kind: string; name: string; error?: Error }) {
  return (
    <Loaded query={useQuery('', (signal) => readEntry(kind, name, signal), 10_000)}>
      {(entry) => (
        <>
          {error && <ErrorNotice title="The history is unavailable" error={error} />}
          <Managed entries={[entry]} />
          <Card title="Content">
            {entry ? <div class="card-body"><Content entry={entry} /></div> : <Empty icon="file" title="This entry does not exist" />}
          </Card>
        </>
      )}
    </Loaded>
  );
}

function Entry({ kind, name }: { kind: string; name: string }) {
  const query = useQuery('', (signal) => readHistory(kind, name, signal), 10_000);
  const newest = query.data?.[0];
  return (
    <Page title={name} parent={{ label: 'Config entries', path: 'config' }}
      summary={<>{kind}{newest?.Entry === null && <Badge icon="trash">Deleted</Badge>}</>}>
      <Managed entries={[newest?.Entry]} />
      {!newest && (query.data || query.error) ? <WithoutHistory kind={kind} name={name} error={query.error} /> : (
        <Loaded query={query}>{(revisions) => newest && <History revisions={revisions} newest={newest} reload={query.reload} />}</Loaded>
      )}
    </Page>
  );
}

export function EntryPage() {
  const { kind = '', name = '' } = route.use().params;
  // The kind and the name become segments of a URL path, where the browser would resolve dots.
  return kinds.includes(kind) && !/(^|\/)\.{0,2}$/.test(name) ? <Entry key={`${kind} ${name}`} kind={kind} name={name} /> : <ConfigPage />;
}
