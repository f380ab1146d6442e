import { qualify, split, splitPeer, withPeer, type Named } from '../lib/names';
import { withParams } from '../lib/url';
import { serviceUrl, type ConfigEntry } from './catalog';
import { send } from './client';
import { entryText, readHistory } from './history';
import type { ChangedCalls, IntentionSuggestions, RehearsalReport } from './mesh.generated';

export type Action = 'allow' | 'deny';

export interface Permission {
  Action: Action;
  HTTP?: { PathExact?: string; PathPrefix?: string; PathRegex?: string; Methods?: string[]; Header?: { Name: string }[] };
  JWT?: unknown;
}

export interface Source extends Named {
  Peer?: string;
  Action?: Action;
  Permissions?: Permission[];
  Description?: string;
  Precedence?: number;
}

/** [NAMESPACE/]NAME[@PEER]. */
export const sourceName = (source: Source) => withPeer(qualify(source), source.Peer);

export function splitSource(name: string): Pick<Source, 'Name' | 'Namespace' | 'Peer'> {
  const { service, peer } = splitPeer(name);
  return { ...split(service), Peer: peer || undefined };
}

export interface IntentionsEntry extends ConfigEntry {
  Sources: Source[];
  JWT?: unknown;
}

/** Replaces the entry of a destination if it is still at `index` (0: there is none). An entry without sources is deleted. */
export interface Change {
  destination: string;
  index: number;
  stored: IntentionsEntry | null;
  entry: IntentionsEntry;
}

export type Verdict = ChangedCalls['Before'];

/** The contract leaves the content of a config entry open. */
export interface Suggestion extends Omit<IntentionSuggestions, 'Entries'> {
  Entries: IntentionsEntry[];
}

export const intentionsUrl = (ns: string) => withParams('/v1/config/service-intentions', { ns });

const deletes = (change: Change) => change.entry.Sources.length === 0;

export const rehearse = (changes: Change[], defaultDeny: boolean) => send<RehearsalReport>('POST', '/v1/mesh/intentions/rehearse', {
  Entries: changes.filter((change) => !deletes(change)).map((change) => change.entry),
  Delete: changes.filter(deletes).map((change) => change.destination),
  DefaultPolicy: defaultDeny ? 'deny' : undefined,
});

/** Writes go to the primary datacenter, whose indexes differ from a secondary's. The history comes from the primary, and has its index. */
async function primaryIndex({ destination, index, stored }: Change) {
  if (!stored) return index;
  const [newest] = await readHistory(stored.Kind, destination);
  if (!newest) return index;
  return entryText(newest.Entry) === entryText(stored) ? newest.Entry?.ModifyIndex : undefined;
}

/** False if the entry has changed since it was read. */
export async function apply(change: Change) {
  const cas = await primaryIndex(change);
  if (cas === undefined) return false;
  return deletes(change)
    ? send<boolean>('DELETE', serviceUrl('/v1/config/service-intentions', change.destination, { cas }))
    : send<boolean>('PUT', withParams('/v1/config', { cas }), change.entry);
}
