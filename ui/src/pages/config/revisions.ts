import { entryText, type Revision } from '../../api/history';

const laterInItsRollout = (revision: Revision, all: Revision[]) =>
  all.filter((other) => other.Rollout !== '' && other.Rollout === revision.Rollout && other.Revision > revision.Revision);

/** Whether a rollout wrote the revision, and then took it back. */
export const isUndone = (revision: Revision, all: Revision[]) =>
  laterInItsRollout(revision, all).some((later) => later.UndoesRollout);

/**
 * The revision to offer for a rollback: the newest with other content than the current one. What a rollout itself replaced is never
 * offered, because that is a rejected change or a canary's intermediate step. `all` is newest first.
 */
export function rollbackCandidate(all: Revision[]): Revision | undefined {
  const current = entryText(all[0]?.Entry ?? null);
  return all.find((revision) => entryText(revision.Entry) !== current && laterInItsRollout(revision, all).length === 0);
}
