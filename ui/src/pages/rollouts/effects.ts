// What an abort or a promotion does, as its confirmation says it.
import type { RolloutReport } from '../../api/mesh.generated';
import type { Decision, Ending } from '../../api/rollouts';

export function effectOnVersion(ending: Decision, isRejected: boolean) {
  if (ending === 'retry') return 'The version gets a share of the calls for a new trial. It is released only if it passes.';
  if (ending === 'abort') return 'The version is rejected. Its instances stay held, and the other versions take the calls.';
  const release = 'Its instances get their full share of the calls at once, and are never held again.';
  return isRejected ? `This version was rejected, and is released in spite of that. ${release}` : `The version is released. ${release}`;
}

export function effectOnRollout({ Canary, Deployment, Entries }: RolloutReport, ending: Ending) {
  if (Deployment) return effectOnVersion(ending, false);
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
