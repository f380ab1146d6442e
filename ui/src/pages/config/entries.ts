import { kubernetesOwner, type ConfigEntry } from '../../api/catalog';
import { get, list, toError } from '../../api/client';
import { changesUrl } from '../../api/history';
import type { RevisionSummary } from '../../api/mesh.generated';
import { qualify } from '../../lib/names';
import { withParams } from '../../lib/url';

export const kinds = [
  'attached-listeners', 'attached-route', 'exported-services', 'ingress-gateway', 'jwt-provider', 'mesh', 'proxy-defaults', 'rate-limit',
  'service-defaults', 'service-intentions', 'service-resolver', 'service-router', 'service-splitter', 'terminating-gateway',
];

/** The most that the server returns. */
export const maxChanges = 5000;

export interface EntryRow {
  kind: string;
  name: string;
  state: '' | 'deleted' | 'kubernetes';
  change?: RevisionSummary;
}

/** Joins the entries with their last changes and adds the deleted ones. Like `changes`, the result is newest first. */
function toRows(entries: ConfigEntry[], changes: RevisionSummary[]): EntryRow[] {
  const last = new Map(changes.toReversed().map((change) => [`${change.Kind} ${change.Name}`, change]));
  const rows = new Map<string, EntryRow>();
  for (const [key, change] of last) {
    if (change.Action === 'delete') rows.set(key, { kind: change.Kind, name: change.Name, state: 'deleted', change });
  }
  for (const entry of entries) {
    const key = `${entry.Kind} ${qualify(entry)}`;
    rows.set(key, { kind: entry.Kind, name: qualify(entry), state: kubernetesOwner(entry) ? 'kubernetes' : '', change: last.get(key) });
  }
  return [...rows.values()].sort((a, b) => (b.change?.Index ?? 0) - (a.change?.Index ?? 0));
}

export async function loadEntries(ns: string, signal: AbortSignal) {
  const ofKind = (kind: string) => list<ConfigEntry>(withParams(`/v1/config/${kind}`, { ns }), signal);
  const [history, ...lists] = await Promise.all([
    get<RevisionSummary[]>(changesUrl({ ns, limit: maxChanges }), signal).catch(toError), ...kinds.map(ofKind),
  ]);
  const [changes, historyError] = history instanceof Error ? [[], history] : [history, undefined];
  return {
    rows: toRows(lists.flatMap(({ items }) => items), changes),
    partial: lists.some(({ partial }) => partial),
    truncated: changes.length === maxChanges,
    historyError,
  };
}
