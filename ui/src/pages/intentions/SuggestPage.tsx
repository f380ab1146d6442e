import { kubernetesOwner } from '../../api/catalog';
import { get } from '../../api/client';
import { intentionsUrl, type Change, type IntentionsEntry, type Suggestion } from '../../api/intentions';
import { useQuery } from '../../api/useQuery';
import { href, navigate, route, setParams, useScope } from '../../lib/router';
import { Prose } from '../../components/Command';
import { Empty } from '../../components/Empty';
import { Checkbox } from '../../components/Form';
import { Gaps, Loaded } from '../../components/Notice';
import { Card, Page } from '../../components/Page';
import { clock, count } from '../../lib/format';
import { qualify } from '../../lib/names';
import { withParams } from '../../lib/url';
import { decideAlike, sourceDraft, toChange } from './draft';
import { flatten, IntentionTable } from './IntentionTable';
import { Rehearsal } from './Rehearsal';

const maxNotes = 20;

async function load(ns: string, l7: boolean, signal: AbortSignal) {
  // The indexes are read first, so that an entry that changes in between fails its check-and-set.
  const existing = new Map((await get<IntentionsEntry[]>(intentionsUrl(ns), signal)).map((entry) => [qualify(entry), entry]));
  const { Window, Entries, Notes, Skipped } = await get<Suggestion>(withParams('/v1/mesh/intentions/suggest', { ns, l7 }), signal);
  const notes = [...Notes, ...Skipped.map(({ Source, Destination, Reason }) => `${Source} → ${Destination}: ${Reason}.`)];
  const changes: Change[] = [];
  for (const entry of Entries) {
    const stored = existing.get(qualify(entry)) ?? null;
    if (stored && decideAlike(stored.Sources, entry.Sources)) continue;
    if (stored && kubernetesOwner(stored)) notes.push(`${qualify(entry)} is left out, because Kubernetes manages its intentions.`);
    else changes.push(toChange(qualify(entry), stored, entry.Sources.map(sourceDraft)));
  }
  return { window: Window, notes, changes };
}

const nothing = <Empty icon="shield" title="Nothing to suggest">The observed calls, if any, already have the intentions they need.</Empty>;

export function SuggestPage() {
  const { ns } = useScope();
  const l7 = Boolean(route.use().params.l7);
  const query = useQuery(`${ns} ${l7}`, (signal) => load(ns, l7, signal), 0);
  return (
    <Page title="Suggested intentions" parent={{ label: 'Intentions', path: 'intentions' }}
      summary="The least set that keeps the observed calls working under default deny. It replaces each destination’s intentions."
      actions={<Checkbox checked={l7} onChange={(checked) => setParams({ l7: checked })}>Restrict to observed methods and paths</Checkbox>}>
      <Loaded query={query}>
        {({ window, notes, changes }) => (
          <>
            <Gaps window={window} />
            <Card title="Intentions" actions={<span class="muted small">Observed since {clock(window.From)}</span>}>
              <IntentionTable label="Suggested intentions" proposed rows={flatten(changes.map(({ entry }) => entry))} empty={nothing} />
              {notes.length > 0 && (
                <ul class="card-footer stack tight muted">
                  {notes.slice(0, maxNotes).map((note) => <li key={note}><Prose>{note}</Prose></li>)}
                  {notes.length > maxNotes && <li>and {count(notes.length - maxNotes)} more</li>}
                </ul>
              )}
            </Card>
            <Rehearsal changes={changes} defaultDeny onReload={query.reload}
              onApplied={() => navigate(href('intentions'))} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
