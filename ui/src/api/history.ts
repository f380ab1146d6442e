import { withParams, type Params } from '../lib/url';
import { serviceUrl, settingsOf, type ConfigEntry } from './catalog';
import { get, hasStatus, post } from './client';
import type { EntryRevision, RevisionSummary } from './mesh.generated';

export type TimedChange = RevisionSummary & { Time: string };

/** The contract leaves the content of a config entry open. */
export interface Revision extends Omit<EntryRevision, 'Entry'> {
  Entry: ConfigEntry | null;
}

export const changesUrl = (params: Params) => withParams('/v1/mesh/changes', params);

/** Newest first. */
export const readHistory = (kind: string, name: string, signal?: AbortSignal) =>
  get<Revision[]>(serviceUrl(`/v1/mesh/history/${kind}`, name), signal).catch((error: unknown) => {
    if (hasStatus(error, 404)) return [];
    throw error;
  });

/** Fails with 409 if `newest` is no longer the newest revision. */
export const rollBack = (newest: Revision, target: Revision) =>
  post<Revision>(serviceUrl(`/v1/mesh/rollback/${newest.Kind}`, newest.Name, { to: target.Revision, cas: newest.Revision }));

/** The servers set these on the sources of intentions, and the times differ between datacenters. */
const generated = ['Precedence', 'LegacyID', 'LegacyCreateTime', 'LegacyUpdateTime'];

const authored = (source: object) => Object.fromEntries(Object.entries(source).filter(([key]) => !generated.includes(key)));

/** The entry as JSON, without its indexes and other generated fields. */
export function entryText(entry: (ConfigEntry & { Sources?: object[] }) | null) {
  if (!entry) return '';
  const { Kind, Name, Namespace, Sources } = entry;
  const sources = Kind === 'service-intentions' && { Sources: Sources?.map(authored) };
  return `${JSON.stringify({ Kind, Name, Namespace, ...settingsOf(entry), ...sources }, null, 2)}\n`;
}
