import { intentionsUrl, type IntentionsEntry } from '../../api/intentions';
import { useApi } from '../../api/useQuery';
import { Empty } from '../../components/Empty';
import { Loaded } from '../../components/Notice';
import { Card } from '../../components/Page';
import { shellWord } from '../../lib/format';
import { qualify, split } from '../../lib/names';
import { flatten, IntentionTable } from '../intentions/IntentionTable';

export function IntentionsTab({ name }: { name: string }) {
  const query = useApi<IntentionsEntry[]>(intentionsUrl('*'), 15_000);
  const names = [name, qualify({ ...split(name), Name: '*' }), '*/*'];
  const noInbound = (
    <Empty icon="shield" title="No intention covers this service" command={`konsulctl intention create --allow SOURCE ${shellWord(name)}`}>
      The default intention policy decides who may call it.
    </Empty>
  );
  return (
    <Loaded query={query}>
      {(entries) => {
        const all = flatten(entries).sort((a, b) => (b.stored.Precedence ?? 0) - (a.stored.Precedence ?? 0));
        return (
          <>
            <Card title="Inbound" actions={<span class="muted small">The match with the highest precedence decides</span>}>
              <IntentionTable label="Inbound intentions" rows={all.filter((row) => names.includes(row.destination))} empty={noInbound} />
            </Card>
            <Card title="Outbound">
              <IntentionTable label="Outbound intentions" rows={all.filter((row) => names.includes(row.source))}
                empty={<p class="card-note">No intention has {name} as its source.</p>} />
            </Card>
          </>
        );
      }}
    </Loaded>
  );
}
