import { useState } from 'preact/hooks';
import { hasStatus, type Written } from '../../api/client';
import { rollBack, type Revision } from '../../api/history';
import { useAction } from '../../api/useQuery';
import { Dialog } from '../../components/Dialog';
import { ErrorNotice, Notice } from '../../components/Notice';
import { Diff } from './Diff';
import { Managed } from './Managed';

interface RollbackDialogProps {
  newest: Revision;
  target: Revision;
  /** A rollout took the target back. */
  isUndone: boolean;
  /** Without a result if nothing was written. */
  onClose: (written?: Written<Revision>) => void;
}

export function RollbackDialog(props: RollbackDialogProps) {
  // The history keeps refreshing, but the check-and-set must name the revision that the user reviewed.
  const [{ newest, target }] = useState(props);
  const action = useAction();
  const isStale = hasStatus(action.error, 409);
  const confirm = () => action.run(() => rollBack(newest, target).then(props.onClose));
  return (
    <Dialog title={`Roll back to revision ${target.Revision}?`} class="wide" onClose={() => props.onClose()}>
      <p>This {target.Entry ? 'changes' : 'deletes'} <code>{target.Kind} {target.Name}</code> in every datacenter, as a new revision.</p>
      {props.isUndone && <Notice status="warning" title="A rollout undid this revision">This writes it again, without a guard.</Notice>}
      <Managed entries={[newest.Entry, target.Entry]} />
      <Diff before={newest.Entry} after={target.Entry} />
      {isStale && <Notice status="error" title="Nothing was written">The entry has changed meanwhile. Cancel and review it again.</Notice>}
      {action.error && !isStale && <ErrorNotice error={action.error} />}
      <div class="actions end">
        <button class="button" autofocus onClick={() => props.onClose()}>Cancel</button>
        <button class="button danger" disabled={isStale} aria-busy={action.busy} onClick={confirm}>Roll back</button>
      </div>
    </Dialog>
  );
}
