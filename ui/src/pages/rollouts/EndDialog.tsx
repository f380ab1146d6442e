import { hasStatus, type Written } from '../../api/client';
import type { RolloutReport } from '../../api/mesh.generated';
import { endRollout, type Ending } from '../../api/rollouts';
import { useAction } from '../../api/useQuery';
import { Dialog } from '../../components/Dialog';
import { ErrorNotice } from '../../components/Notice';
import { subject } from './Summary';

interface EndDialogProps {
  rollout: RolloutReport;
  ending: Ending;
  /** Without a result if the user cancels. */
  onClose: (result?: Written<RolloutReport>) => void;
}

function effect({ Canary, Entries }: RolloutReport, ending: Ending) {
  if (Canary) {
    return ending === 'abort'
      ? `The calls to ${Canary.Service} go where they went before the rollout.`
      : `All calls of the split go to ${Canary.Canary} at once, and the servers stop watching them.`;
  }
  if (ending === 'promote') return 'The change stays, and the servers stop watching it.';
  if (Entries.every((entry) => entry.Kept)) return 'Nothing is restored, because that would undo predicted denials.';
  return Entries.some((entry) => entry.Kept)
    ? 'The previous revisions are restored, except where that would undo a predicted denial.'
    : 'The previous revisions are restored.';
}

export function EndDialog({ rollout, ending, onClose }: EndDialogProps) {
  const action = useAction();
  const verb = ending === 'abort' ? 'Abort' : 'Promote';
  const isRefused = hasStatus(action.error, 409);
  const confirm = () => action.run(() => endRollout(rollout, ending).then(onClose));
  return (
    <Dialog title={`${verb} ${subject(rollout)}?`} onClose={() => onClose()}>
      <p class="wrap">{effect(rollout, ending)}</p>
      {action.error && <ErrorNotice error={action.error} title={isRefused ? 'Nothing was changed' : undefined} />}
      <div class="actions end">
        <button class="button" autofocus onClick={() => onClose()}>Cancel</button>
        <button class={`button ${ending === 'abort' ? 'danger' : 'primary'}`} disabled={isRefused} aria-busy={action.busy}
          onClick={confirm}>
          {verb} rollout
        </button>
      </div>
    </Dialog>
  );
}
