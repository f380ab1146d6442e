import {
  sourceName, splitSource, type Action, type Change, type IntentionsEntry, type Permission, type Source,
} from '../../api/intentions';
import { split } from '../../lib/names';

// A draft holds what the form edits, beside the stored object that it came from. Writing it overlays the edits on that object, so
// fields that the form does not show survive.

export const pathMatches = ['PathPrefix', 'PathExact', 'PathRegex'] as const;

export interface RuleDraft {
  id: number;
  action: Action;
  match: (typeof pathMatches)[number];
  path: string;
  methods: string;
  stored: Permission;
}

export interface SourceDraft {
  id: number;
  name: string;
  mode: Action | 'l7';
  description: string;
  rules: RuleDraft[];
  stored: Source;
}

let nextId = 0;

export function ruleDraft(stored: Permission = { Action: 'allow', HTTP: { PathPrefix: '/' } }): RuleDraft {
  const match = pathMatches.find((field) => stored.HTTP?.[field]) ?? 'PathPrefix';
  const methods = stored.HTTP?.Methods?.join(', ') ?? '';
  return { id: nextId++, action: stored.Action, match, path: stored.HTTP?.[match] ?? '', methods, stored };
}

export const sourceDraft = (stored: Source): SourceDraft => ({
  id: nextId++,
  name: sourceName(stored),
  mode: stored.Action ?? 'l7',
  description: stored.Description ?? '',
  rules: stored.Permissions?.map((permission) => ruleDraft(permission)) ?? [],
  stored,
});

export const newSource = (name = '') => sourceDraft({ ...splitSource(name), Action: 'allow' });

function toPermission({ action, match, path, methods, stored }: RuleDraft): Permission {
  const list = methods.toUpperCase().split(/[\s,]+/).filter(Boolean);
  const paths = Object.fromEntries(pathMatches.map((field) => [field, (field === match && path) || undefined]));
  const http = { ...stored.HTTP, ...paths, Methods: list.length > 0 ? list : undefined };
  return { ...stored, Action: action, HTTP: Object.values(http).some(Boolean) ? http : undefined };
}

const toSource = ({ name, mode, description, rules, stored }: SourceDraft): Source => ({
  ...stored,
  ...splitSource(name.trim()),
  Action: mode === 'l7' ? undefined : mode,
  Permissions: mode === 'l7' ? rules.map(toPermission) : undefined,
  Description: description || undefined,
});

export const toChange = (destination: string, stored: IntentionsEntry | null, sources: SourceDraft[]): Change => ({
  destination,
  index: stored?.ModifyIndex ?? 0,
  stored,
  entry: { Kind: 'service-intentions', ...split(destination), ...stored, Sources: sources.map(toSource) },
});

const meaning = (sources: Source[]) =>
  sources.map((source) => JSON.stringify([sourceName(source), source.Action, source.Permissions])).sort().join();

/** Whether both lists decide alike, whatever their order, descriptions and generated fields. */
export const decideAlike = (a: Source[], b: Source[]) => meaning(a) === meaning(b);
