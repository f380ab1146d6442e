// Servers of 0.2.0 and earlier send no error codes, and lack some fields. They may still answer during an upgrade, or for another
// datacenter. Their texts no longer change, and this file is the only one that reads them.
import type { ErrorCode, RevisionSummary } from './mesh.generated';

export function errorCodeOf(status: number, message: string): ErrorCode | undefined {
  if (status === 400 && message.startsWith('invalid config entry kind')) return 'unknown-config-kind';
  if (status === 403 && message.endsWith('ACL not found')) return 'unknown-token';
  if (status === 404 && message.startsWith('Invalid URL path')) return 'unknown-route';
  if (status === 500 && message.startsWith('No path to datacenter')) return 'datacenter-unreachable';
  if (status === 503 && message.startsWith('The feature ')) return 'feature-unavailable';
  return undefined;
}

const restorations = ['rollout reverted', 'rollout aborted', 'rollout inconclusive'];

export const undoesRollout = ({ UndoesRollout, Reason = '' }: Partial<RevisionSummary>) => UndoesRollout ?? restorations.includes(Reason);
