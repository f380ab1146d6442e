import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { deleteKey, readKey, writeKey, type KvEntry } from '../../api/kv';
import { useAction, useQuery } from '../../api/useQuery';
import { href, mayLeave, navigate, useLeaveGuard } from '../../lib/router';
import { Dialog } from '../../components/Dialog';
import { Empty } from '../../components/Empty';
import { Form, Segmented, TextField } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { ErrorNotice, Loaded, Notice } from '../../components/Notice';
import { Card, Facts } from '../../components/Page';
import { Status } from '../../components/Status';
import { fromEditable, toBase64, toEditable } from '../../lib/bytes';
import { bytes } from '../../lib/format';
import { folderOf } from './keys';

const conflict = () => new Error('The key has changed since it was loaded, so nothing was written. Reload it to see its current value.');

interface FormProps {
  ns: string;
  entry: KvEntry;
  reload: () => void;
  onWritten: () => void;
}

function KeyForm({ ns, entry: loaded, reload, onWritten }: FormProps) {
  const [entry, setEntry] = useState(loaded);
  const [key, setKey] = useState(entry.Key);
  const [value, setValue] = useState(() => toEditable(entry.Value));
  const [edited, setEdited] = useState(false);
  const [confirming, setConfirming] = useState(false);
  const release = useLeaveGuard(edited);
  const action = useAction();
  const isNew = entry.ModifyIndex === 0;
  const form = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => (form.current?.querySelector('input') ?? form.current)?.focus(), []);

  const leaveTo = (url: string) => {
    release();
    navigate(url);
    onWritten();
  };
  const save = () => action.run(async () => {
    const Value = fromEditable(value);
    if (!(await writeKey(ns, { ...entry, Key: key, Value }))) throw isNew ? new Error('A key of this name already exists.') : conflict();
    if (isNew) return leaveTo(href('kv', { key }));
    // Take the new index only if it belongs to this write; otherwise the next save must fail its check.
    const stored = await readKey(ns, key);
    if (stored && toBase64(stored.Value) === toBase64(Value)) setEntry(stored);
    setEdited(false);
  });
  const remove = () => action.run(async () => {
    setConfirming(false);
    if (!(await deleteKey(ns, entry))) throw conflict();
    leaveTo(href('kv', { prefix: folderOf(key) }));
  });
  const showAs = (format: string) => action.run(() => {
    const current = fromEditable(value);
    const next = format === 'base64' ? { encoding: 'base64' as const, text: toBase64(current) } : toEditable(current);
    if (format === 'text' && next.encoding === 'base64') throw new Error('The value is binary, so it can be edited only as Base64.');
    setValue(next);
  });

  const formats = (
    <Segmented label="Format" value={value.encoding === 'base64' ? 'base64' : 'text'} onChange={showAs}
      options={[['text', 'Text'], ['base64', 'Base64']]} />
  );
  return (
    <Card title={isNew ? 'New key' : entry.Key} actions={formats}>
      {!isNew && <Facts facts={{ Size: bytes(entry.Value.length), Flags: entry.Flags, Index: entry.ModifyIndex, TTL: entry.TTL }} />}
      <div ref={form} tabIndex={-1}>
        <Form class="card-body stack" onSubmit={save}>
          {entry.Session && <Notice status="warning">Session {entry.Session} holds a lock on this key. Saving keeps the lock.</Notice>}
          {isNew && <TextField label="Key" value={key} onInput={setKey} required placeholder="app/config/color" />}
          <label class="field">
            Value
            <textarea rows={14} spellcheck={false} value={value.text} readOnly={action.busy} onInput={(event) => {
              setValue({ ...value, text: event.currentTarget.value });
              setEdited(true);
            }} />
          </label>
          {action.error && <ErrorNotice error={action.error} />}
          <div class="actions">
            <button class="button primary" aria-busy={action.busy}>{isNew ? 'Create' : 'Save'}</button>
            {!isNew && <button type="button" class="button" onClick={() => mayLeave() && reload()}>Reload</button>}
            <span class="grow" role="status">{entry !== loaded && !edited && <Status status="ok">Saved</Status>}</span>
            {!isNew && <button type="button" class="button danger" onClick={() => setConfirming(true)}><Icon name="trash" />Delete</button>}
          </div>
        </Form>
      </div>
      {confirming && (
        <Dialog title="Delete this key?" onClose={() => setConfirming(false)}>
          <p><code class="wrap">{entry.Key}</code> will be deleted. Apps that watch it see the change at once.</p>
          <div class="actions end">
            <button class="button" autofocus onClick={() => setConfirming(false)}>Cancel</button>
            <button class="button danger" onClick={remove}>Delete key</button>
          </div>
        </Dialog>
      )}
    </Card>
  );
}

/** Edits the key `name`, or without one creates a key below `prefix`. */
export function KeyEditor({ ns, name, prefix, onWritten }: { ns: string; name?: string; prefix: string; onWritten: () => void }) {
  const [version, setVersion] = useState(0);
  const blank: KvEntry = { Key: prefix, Value: new Uint8Array(), Flags: '0', ModifyIndex: 0 };
  const query = useQuery(String(version), (signal) => (name ? readKey(ns, name, signal) : Promise.resolve(blank)), 0);
  return (
    <div>
      <Loaded query={query}>
        {(entry) => entry ? <KeyForm ns={ns} entry={entry} reload={() => setVersion(version + 1)} onWritten={onWritten} /> : (
          <div class="card"><Empty icon="key" title="This key does not exist" /></div>
        )}
      </Loaded>
    </div>
  );
}
