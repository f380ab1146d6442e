import { useState } from 'preact/hooks';
import { toError } from '../../api/client';
import { apply, rehearse, type Change } from '../../api/intentions';
import type { ChangedCalls, RehearsalReport } from '../../api/mesh.generated';
import { useAction } from '../../api/useQuery';
import { Prose } from '../../components/Command';
import { Checkbox } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { ErrorNotice, Gaps, Notice } from '../../components/Notice';
import { Card } from '../../components/Page';
import { Table, type Column } from '../../components/Table';
import { Time } from '../../components/Time';
import { clock, count, duration, plural } from '../../lib/format';
import { VerdictBadge } from './IntentionTable';

const request = ({ Method, Path, PathIsPrefix, Protocol }: ChangedCalls) =>
  Method || Path ? `${Method} ${Path}${PathIsPrefix ? '*' : ''}` : `all ${Protocol}`;

const columns: Column<ChangedCalls>[] = [
  { header: 'Source', cell: (call) => <span class="name">{call.Source}</span> },
  { header: 'Destination', cell: (call) => <span class="name">{call.Destination}</span> },
  { header: 'Calls', cell: (call) => <code class="wrap">{request(call)}</code> },
  {
    header: 'Change',
    cell: (call) => (
      <span class="inline nowrap">
        <VerdictBadge verdict={call.Before} /><Icon name="arrow" label="becomes" /><VerdictBadge verdict={call.After} />
      </span>
    ),
  },
  { header: 'Count', numeric: true, sort: (call) => call.Count, cell: (call) => count(call.Count) },
  { header: 'Last seen', optional: true, cell: (call) => <Time value={call.LastSeen} /> },
  { header: 'Reason', optional: true, cell: (call) => <span class="muted wrap">{call.Reason}</span> },
];

function Verdict({ result: { Window, Observed, Changes } }: { result: RehearsalReport }) {
  const total = (effect: ChangedCalls['Effect']) => Changes.reduce((sum, call) => sum + (call.Effect === effect ? call.Count : 0), 0);
  const effects = ([['deny', 'would be denied'], ['may-deny', 'may be denied'], ['allow', 'would be newly allowed'],
    ['may-allow', 'may be newly allowed']] as const).filter(([effect]) => total(effect) > 0);
  const title = effects.map(([effect, text]) => `${plural(total(effect), 'call')} ${text}`).join(', ');
  const isCertain = Observed > 0 && Window.Gaps.length === 0 && total('may-deny') === 0;
  return (
    <Notice status={total('deny') > 0 ? 'error' : isCertain ? 'ok' : 'warning'}
      title={title || (Observed > 0 ? 'No observed call would change' : 'No traffic was observed, so the effect is unknown')}>
      Based on {plural(Observed, 'call')} in {duration(Window.Seconds)}, from {clock(Window.From)} to {clock(Window.To)}.
    </Notice>
  );
}

async function applyAll(changes: Change[]) {
  for (const [index, change] of changes.entries()) {
    const failure = await apply(change).then((held) => !held && 'its intentions have changed since they were loaded', toError);
    if (!failure) continue;
    const written = index > 0 ? `${index} of ${changes.length} entries were written` : 'Nothing was written';
    throw new Error(`${written}. ${change.destination}: ${typeof failure === 'string' ? failure : failure.message}`);
  }
}

interface RehearsalProps {
  changes: Change[];
  readOnly?: boolean;
  defaultDeny?: boolean;
  onApplied: () => void;
  onReload: () => void;
}

/** Apply is available only for exactly the changes that were last rehearsed. */
export function Rehearsal({ changes, readOnly, onApplied, onReload, ...props }: RehearsalProps) {
  const [defaultDeny, setDefaultDeny] = useState(props.defaultDeny ?? false);
  const [last, setLast] = useState<{ subject: string; result: RehearsalReport }>();
  const [rehearsing, applying] = [useAction(), useAction()];
  const subject = JSON.stringify([changes, defaultDeny]);
  const result = last?.subject === subject ? last.result : undefined;

  const run = () => rehearsing.run(async () => {
    applying.clear();
    setLast(undefined);
    setLast({ subject, result: await rehearse(changes, defaultDeny) });
  });
  const actions = (
    <>
      <Checkbox checked={defaultDeny} onChange={setDefaultDeny}>Assume default deny</Checkbox>
      <button class={`button ${result ? '' : 'primary'}`} disabled={changes.length === 0 && !defaultDeny} aria-busy={rehearsing.busy}
        onClick={run}>Rehearse</button>
      <button class={`button ${result?.Denied ? 'danger' : result ? 'primary' : ''}`} disabled={!result || readOnly || changes.length === 0}
        aria-busy={applying.busy} onClick={() => applying.run(() => applyAll(changes).then(onApplied))}>
        {result?.Denied ? 'Apply anyway' : 'Apply'}
      </button>
    </>
  );
  return (
    <Card title="Rehearsal" actions={actions}>
      {rehearsing.error && <ErrorNotice title="The rehearsal failed" error={rehearsing.error} />}
      {applying.error && (
        <Notice status="error" title="The change was not applied" action={<button class="button" onClick={onReload}>Reload</button>}>
          {applying.error.message}
        </Notice>
      )}
      {result ? (
        <>
          <div class="card-body stack">
            <Verdict result={result} />
            <Gaps window={result.Window} open />
            {result.Notes.map((note) => <p key={note} class="muted"><Prose>{note}</Prose></p>)}
            {defaultDeny && <p class="muted">Applying does not change the servers’ <code>--default-intention-policy</code>.</p>}
          </div>
          <Table label="Changed calls" columns={columns} rows={result.Changes} rowKey={(call) => JSON.stringify(call)} pageSize={20} />
        </>
      ) : (
        <p class="card-note">
          {changes.length > 0 ? 'Rehearse to see which of the observed calls this change would deny or allow.' : 'Nothing has changed yet.'}
        </p>
      )}
    </Card>
  );
}
