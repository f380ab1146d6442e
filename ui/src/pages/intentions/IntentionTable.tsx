import type { ComponentChildren } from 'preact';
import { kubernetesOwner } from '../../api/catalog';
import { sourceName, type IntentionsEntry, type Permission, type Source, type Verdict } from '../../api/intentions';
import { editorHref } from '../../lib/router';
import { ServiceLink } from '../../components/Stats';
import { Badge } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { qualify } from '../../lib/names';
import { pathMatches } from './draft';

interface Row {
  source: string;
  destination: string;
  stored: Source;
  entry: IntentionsEntry;
}

export const flatten = (entries: IntentionsEntry[]): Row[] =>
  entries.flatMap((entry) => entry.Sources.map((stored) => ({ source: sourceName(stored), destination: qualify(entry), stored, entry })));

export function VerdictBadge({ verdict }: { verdict: Verdict }) {
  if (verdict === 'undetermined') return <Badge tone="warning" icon="warning">Depends</Badge>;
  return verdict === 'allow' ? <Badge tone="ok" icon="check">Allow</Badge> : <Badge tone="error" icon="deny">Deny</Badge>;
}

/** The conditions of a permission that the editor keeps but does not edit. */
export const extraConditions = ({ HTTP, JWT }: Permission) =>
  [...(HTTP?.Header?.map((header) => `Header ${header.Name}`) ?? []), ...(JWT ? ['JWT'] : [])];

function describe({ HTTP }: Permission) {
  const match = pathMatches.find((field) => HTTP?.[field]);
  const path = match ? `${match === 'PathRegex' ? '~' : ''}${HTTP?.[match]}${match === 'PathPrefix' ? '*' : ''}` : '*';
  return `${HTTP?.Methods?.join(',') ?? ''} ${path}`.trim();
}

function Decision({ source: { Action, Permissions = [] } }: { source: Source }) {
  return Action ? <VerdictBadge verdict={Action} /> : (
    <ol class="stack tight">
      {Permissions.map((permission, index) => (
        <li key={index} class="inline">
          <VerdictBadge verdict={permission.Action} />
          <code class="wrap">{describe(permission)}</code>
          {extraConditions(permission).map((condition, at) => <Badge key={at}>{condition}</Badge>)}
        </li>
      ))}
    </ol>
  );
}

const proposedColumns: Column<Row>[] = [
  { header: 'Source', sort: (row) => row.source, cell: (row) => <ServiceLink name={row.source} /> },
  { header: 'Destination', sort: (row) => row.destination, cell: (row) => <ServiceLink name={row.destination} /> },
  { header: 'Action', sort: (row) => row.stored.Action ?? 'l7', cell: (row) => <Decision source={row.stored} /> },
  {
    header: 'Notes',
    optional: true,
    cell: ({ entry, stored }) => (
      <span class="inline">
        {kubernetesOwner(entry) && <Badge tone="accent">Managed by Kubernetes</Badge>}
        {entry.JWT !== undefined && <Badge icon="key">JWT required</Badge>}
        <span class="muted wrap">{stored.Description}</span>
      </span>
    ),
  },
];

const storedColumns: Column<Row>[] = [
  ...proposedColumns,
  { header: 'Precedence', numeric: true, optional: true, sort: (row) => row.stored.Precedence ?? 0, cell: (row) => row.stored.Precedence },
  {
    header: 'Change',
    numeric: true,
    cell: ({ source, destination }) => <a href={editorHref(destination, source)} aria-label={`Edit ${source} to ${destination}`}>Edit</a>,
  },
];

export function IntentionTable({ proposed, ...rest }: { label: string; rows: Row[]; empty: ComponentChildren; proposed?: boolean }) {
  return <Table {...rest} columns={proposed ? proposedColumns : storedColumns} rowKey={(row) => `${row.source} ${row.destination}`} />;
}
