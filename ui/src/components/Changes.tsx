import type { TimedChange } from '../api/history';
import type { RevisionSummary } from '../api/mesh.generated';
import { entryHref, rolloutHref } from '../lib/router';
import { clock, plural } from '../lib/format';
import { Badge } from './Status';
import { Table, type Column } from './Table';
import { Time } from './Time';

const verbs = { create: 'Created', update: 'Updated', delete: 'Deleted' };

export const changeKey = ({ Kind, Name, Index }: RevisionSummary) => `${Kind} ${Name} ${Index}`;

export const changeHref = ({ Kind, Name, Revision }: RevisionSummary) => entryHref(Kind, Name, { revision: Revision || null });

/** "Updated by deploy bot". There is no actor without ACLs, and no description of the token without acl:read. */
export const authorship = ({ Action, Actor, ActorName, Username }: RevisionSummary) =>
  Actor ? `${verbs[Action]} by ${Username || ActorName || `token ${Actor.slice(0, 8)}`}` : verbs[Action];

export const describe = (change: TimedChange) => `${change.Kind} ${change.Name} · ${authorship(change)} at ${clock(change.Time)}`;

export function ChangeNote({ change: { RevisionName, Reason, Rollout } }: { change: RevisionSummary }) {
  return RevisionName || Reason || Rollout ? (
    <span class="inline">
      {RevisionName && <Badge><span class="truncate" title={RevisionName}>{RevisionName}</span></Badge>}
      {Reason && <span class="muted wrap">{Reason}</span>}
      {Rollout && <a href={rolloutHref(Rollout)}>Rollout</a>}
    </span>
  ) : null;
}

const columns: Column<TimedChange>[] = [
  { header: 'Time', cell: (change) => <Time value={change.Time} exact /> },
  { header: 'Entry', cell: (change) => <a class="name wrap" href={changeHref(change)}>{change.Kind} {change.Name}</a> },
  { header: 'Change', cell: (change) => <span class="wrap" title={change.Actor}>{authorship(change)}</span> },
  { header: 'Note', optional: true, cell: (change) => <ChangeNote change={change} /> },
];

/** The changes that the charts mark, newest first. */
export function ChangeList({ changes, truncated }: { changes: TimedChange[]; truncated: boolean }) {
  const [newest] = changes;
  return newest ? (
    <details class="card changes">
      <summary><strong>{truncated && 'The last '}{plural(changes.length, 'change')}</strong> Latest: {describe(newest)}</summary>
      <Table label="Changes" columns={columns} rows={changes} rowKey={changeKey} pageSize={10} />
    </details>
  ) : null;
}
