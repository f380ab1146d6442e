import { hasStatus, type Written } from '../../api/client';
import type { RolloutReport } from '../../api/mesh.generated';
import type { Decision } from '../../api/rollouts';
import { useAction } from '../../api/useQuery';
import { Dialog } from '../../components/Dialog';
import { ErrorNotice } from '../../components/Notice';

interface EndDialogProps {
  subject: string;
  noun: 'rollout' | 'version';
  ending: Decision;
  effect: string;
  send: () => Promise<Written<RolloutReport>>;
  /** Without a result if the user cancels. */
  onClose: (result?: Written<RolloutReport>) => void;
}

const verbs: Record<Decision, string> = { abort: 'Abort', promote: 'Promote', retry: 'Retry' };

export function EndDialog({ subject, noun, ending, effect, send, onClose }: EndDialogProps) {
  const action = useAction();
  const verb = verbs[ending];
  const isRefused = hasStatus(action.error, 409);
  const confirm = () => action.run(() => send().then(onClose));
  return (
    <Dialog title={`${verb} ${subject}?`} onClose={() => onClose()}>
      <p class="wrap">{effect}</p>
      {action.error && <ErrorNotice error={action.error} title={isRefused ? 'Nothing was changed' : undefined} />}
      <div class="actions end">
        <button class="button" autofocus onClick={() => onClose()}>Cancel</button>
        <button class={`button ${ending === 'abort' ? 'danger' : 'primary'}`} disabled={isRefused} aria-busy={action.busy}
          onClick={confirm}>
          {verb} {noun}
        </button>
      </div>
    </Dialog>
  );
}
