import { useState } from 'preact/hooks';
import { kubernetesOwner, readEntry } from '../../api/catalog';
import { get } from '../../api/client';
import type { IntentionsEntry, Suggestion } from '../../api/intentions';
import { useAction, useQuery } from '../../api/useQuery';
import { editorHref, mayLeave, navigate, route, setParams, useLeaveGuard } from '../../lib/router';
import { Form, ServiceField } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { ErrorNotice, Loaded, Notice } from '../../components/Notice';
import { Card, Page } from '../../components/Page';
import { qualify, split } from '../../lib/names';
import { withParams } from '../../lib/url';
import { newSource, sourceDraft, toChange, type SourceDraft } from './draft';
import { Rehearsal } from './Rehearsal';
import { SourceEditor } from './SourceEditor';

const parent = { label: 'Intentions', path: 'intentions' };

interface EditorProps {
  destination: string;
  stored: IntentionsEntry | null;
  reload: (applied: boolean) => void;
}

function Editor({ destination, stored, reload }: EditorProps) {
  const wanted = route.get().params.source;
  const [original] = useState(() => stored?.Sources.map(sourceDraft) ?? []);
  const [initial] = useState(() => (wanted && !original.some(({ name }) => name === wanted) ? [...original, newSource(wanted)] : original));
  const [sources, setSources] = useState(initial);
  const [note, setNote] = useState('');
  const change = toChange(destination, stored, sources);
  const differsFrom = (other: SourceDraft[]) => JSON.stringify(change) !== JSON.stringify(toChange(destination, stored, other));
  useLeaveGuard(differsFrom(initial));

  const suggesting = useAction();
  const suggest = () => mayLeave() && suggesting.run(async () => {
    const { Entries } = await get<Suggestion>(withParams('/v1/mesh/intentions/suggest', { destination }));
    const suggested = Entries[0]?.Sources;
    if (suggested) setSources(suggested.map(sourceDraft));
    setNote(suggested ? 'The sources are now the least set that allows the observed calls.' : 'No allowed call was observed.');
  });

  const owner = stored && kubernetesOwner(stored);
  const dropsJwt = stored?.JWT !== undefined && sources.length === 0;
  const actions = (
    <>
      {!destination.includes('*') && <button class="button" onClick={suggest}><Icon name="pulse" />Suggest from traffic</button>}
      <button class="button" onClick={() => setSources([...sources, newSource()])}><Icon name="plus" />Add source</button>
    </>
  );
  return (
    <>
      {owner && (
        <Notice status="warning" title="Managed by Kubernetes">
          konsul-controller reverts changes to this entry. You can rehearse here, then make the change in <code>{owner}</code>.
        </Notice>
      )}
      {stored?.JWT !== undefined && (
        <Notice status="info">Every caller must present a JWT. The requirement stays with your changes.</Notice>
      )}
      <Card title="Sources" actions={actions}>
        {suggesting.error ? <ErrorNotice error={suggesting.error} /> : note && <Notice status="info">{note}</Notice>}
        {dropsJwt && (
          <Notice status="warning">
            Without a source, the entry would lose its JWT requirement. Keep one that denies, or remove both
            with <code>konsulctl config delete</code>.
          </Notice>
        )}
        {sources.length === 0 && !dropsJwt && (
          <p class="card-note">{stored ? 'Applying deletes the entry.' : 'Add a source to allow or deny.'}</p>
        )}
        <ul class="rows">
          {sources.map((source) => (
            <SourceEditor key={source.id} source={source} highlighted={source.name === wanted} allowRules={!destination.includes('*')}
              onChange={(next) => setSources(sources.flatMap((other) => (other === source ? next ?? [] : other)))} />
          ))}
        </ul>
        {sources.length > 0 && (
          <details class="card-footer"><summary>Config entry</summary><pre>{JSON.stringify(change.entry, null, 2)}</pre></details>
        )}
      </Card>
      <Rehearsal changes={differsFrom(original) ? [change] : []} readOnly={Boolean(owner) || dropsJwt}
        onApplied={() => reload(true)} onReload={() => mayLeave() && reload(false)} />
    </>
  );
}

function Loader({ destination }: { destination: string }) {
  const [{ version, applied }, setState] = useState({ version: 0, applied: false });
  const query = useQuery(String(version), (signal) => readEntry<IntentionsEntry>('service-intentions', destination, signal), 0);
  const reload = (applied: boolean) => {
    setParams({ source: null });
    setState({ version: version + 1, applied });
  };
  return (
    <>
      {applied && <Notice status="ok">The change was applied.</Notice>}
      <Loaded query={query}>{(stored) => <Editor destination={destination} stored={stored} reload={reload} />}</Loaded>
    </>
  );
}

function NewIntention() {
  const [source, setSource] = useState('');
  const [destination, setDestination] = useState('');
  const canonical = (name: string) => qualify(split(name.trim()));
  return (
    <div class="card">
      <Form class="toolbar" onSubmit={() => navigate(editorHref(canonical(destination), canonical(source)))}>
        <ServiceField label="Source" value={source} onInput={setSource} required />
        <ServiceField label="Destination" value={destination} onInput={setDestination} required />
        <button class="button primary">Continue</button>
      </Form>
      <p class="card-note">
        Write <code>web</code> for the default namespace, <code>prod/web</code> for another, <code>prod/*</code> for all services of a
        namespace, or <code>*/*</code> for every service. A peer’s service is <code>web@east</code>.
      </p>
    </div>
  );
}

export function EditorPage() {
  const { destination } = route.use().params;
  return (
    <Page title={destination ? `Who may call ${destination}` : 'New intention'} parent={parent}>
      {destination ? <Loader key={destination} destination={destination} /> : <NewIntention />}
    </Page>
  );
}
