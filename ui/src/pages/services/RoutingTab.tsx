import { kubernetesOwner, readEntry, settingsOf, type ConfigEntry } from '../../api/catalog';
import { useQuery } from '../../api/useQuery';
import { entryHref } from '../../lib/router';
import { Empty } from '../../components/Empty';
import { Loaded } from '../../components/Notice';
import { Card } from '../../components/Page';
import { Badge } from '../../components/Status';
import { qualify } from '../../lib/names';

const kinds = [
  'service-defaults', 'service-router', 'service-splitter', 'service-resolver', 'rate-limit', 'ingress-gateway', 'terminating-gateway',
];

function Tree({ value }: { value: unknown }) {
  if (typeof value !== 'object' || value === null) return <code>{String(value)}</code>;
  if (Array.isArray(value)) return <ol class="tree">{value.map((item: unknown, at) => <li key={at}><Tree value={item} /></li>)}</ol>;
  const fields = Object.entries(value)
    .map(([key, item]: [string, unknown]) => <div key={key}><dt>{key}</dt><dd><Tree value={item} /></dd></div>);
  return <dl class="tree">{fields}</dl>;
}

function Entry({ entry }: { entry: ConfigEntry }) {
  const actions = (
    <>
      {kubernetesOwner(entry) && <Badge tone="accent">Managed by Kubernetes</Badge>}
      <a href={entryHref(entry.Kind, qualify(entry))}>History</a>
    </>
  );
  return (
    <Card title={entry.Kind} actions={actions}>
      <div class="card-body"><Tree value={settingsOf(entry)} /></div>
    </Card>
  );
}

export function RoutingTab({ name }: { name: string }) {
  const load = async (signal: AbortSignal) =>
    (await Promise.all(kinds.map((kind) => readEntry(kind, name, signal)))).filter((entry) => entry !== null);
  return (
    <Loaded query={useQuery(name, load, 30_000)}>
      {(entries) => entries.length > 0 ? <div class="grid two">{entries.map((entry) => <Entry key={entry.Kind} entry={entry} />)}</div> : (
        <div class="card">
          <Empty icon="proxy" title="No routing entries" command="konsulctl config write routes.yaml">
            Calls are balanced over all healthy instances. Config entries add routes, splits, subsets and rate limits.
          </Empty>
        </div>
      )}
    </Loaded>
  );
}
