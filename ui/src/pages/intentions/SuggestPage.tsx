import { kubernetesOwner } from '../../api/catalog';
import { get } from '../../api/client';
import { intentionsUrl, type IntentionsEntry, type Suggestion } from '../../api/intentions';
import { useQuery } from '../../api/useQuery';
import { href, navigate, route, setParams, useScope } from '../../app/router';
import { Prose } from '../../components/Command';
import { Empty } from '../../components/Empty';
import { Checkbox } from '../../components/Form';
import { Gaps, Loaded } from '../../components/Notice';
import { Card, Page } from '../../components/Page';
import { clock, count } from '../../lib/format';
import { qualify } from '../../lib/names';
import { withParams } from '../../lib/url';
import { missingSources, sourceDraft, toChange } from './draft';
import { flatten, IntentionTable } from './IntentionTable';
import { Rehearsal } from './Rehearsal';

const maxNotes = 20;

async function load(ns: string, l7: boolean, signal: AbortSignal) {
  const [suggestion, entries] = await Promise.all([
    get<Suggestion>(withParams('/v1/mesh/intentions/suggest', { ns, l7 }), signal),
    get<IntentionsEntry[]>(intentionsUrl(ns), signal),
  ]);
  const existing = new Map(entries.map((entry) => [qualify(entry), entry]));
  const notes = [...suggestion.Notes, ...suggestion.Skipped.map((call) => `Skipped ${call.Source} to ${call.Destination}: ${call.Reason}`)];
  const additions = suggestion.Entries.flatMap((entry) => {
    const stored = existing.get(qualify(entry)) ?? null;
    const added = missingSources(stored?.Sources.map(qualify) ?? [], entry);
    if (added.length === 0) return [];
    if (stored && kubernetesOwner(stored)) {
      notes.push(`Skipped ${qualify(entry)}: its intentions are managed by Kubernetes`);
      return [];
    }
    const change = toChange(qualify(entry), stored, [...(stored?.Sources ?? []), ...added].map(sourceDraft));
    return { change, added: { ...entry, Sources: added } };
  });
  return { window: suggestion.Window, notes, additions };
}

const nothing = (
  <Empty icon="shield" title="Nothing to add">Every allowed caller that was observed already has an intention of its own.</Empty>
);

export function SuggestPage() {
  const { ns } = useScope();
  const l7 = Boolean(route.use().params.l7);
  const query = useQuery(`${ns} ${l7}`, (signal) => load(ns, l7, signal), 0);
  return (
    <Page title="Suggested intentions" parent={{ label: 'Intentions', path: 'intentions' }}
      summary="What the observed calls need to keep working under default deny. Existing intentions stay as they are."
      actions={<Checkbox checked={l7} onChange={(checked) => setParams({ l7: checked })}>Restrict to observed methods and paths</Checkbox>}>
      <Loaded query={query}>
        {({ window, notes, additions }) => (
          <>
            <Gaps window={window} />
            <Card title="Intentions to add" actions={<span class="muted small">Observed since {clock(window.From)}</span>}>
              <IntentionTable label="Suggested intentions" proposed rows={flatten(additions.map(({ added }) => added))} empty={nothing} />
              {notes.length > 0 && (
                <ul class="card-footer stack tight muted">
                  {notes.slice(0, maxNotes).map((note) => <li key={note}><Prose>{note}</Prose></li>)}
                  {notes.length > maxNotes && <li>and {count(notes.length - maxNotes)} more</li>}
                </ul>
              )}
            </Card>
            <Rehearsal changes={additions.map(({ change }) => change)} defaultDeny onReload={query.reload}
              onApplied={() => navigate(href('intentions'))} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
