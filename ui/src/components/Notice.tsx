import type { ComponentChildren } from 'preact';
import { hasStatus, isUnreachable } from '../api/client';
import type { ObservedWindow } from '../api/mesh.generated';
import type { Query } from '../api/useQuery';
import { count, plural } from '../lib/format';
import { Icon } from './Icon';

interface NoticeProps {
  status: 'ok' | 'info' | 'warning' | 'error';
  title?: string;
  action?: ComponentChildren;
  children?: ComponentChildren;
}

export function Notice({ status, title, action, children }: NoticeProps) {
  return (
    <div class={`notice ${status}`} role={status === 'error' ? 'alert' : 'status'}>
      <Icon name={status} />
      <div>{title && <strong>{title}</strong>}{children}</div>
      {action}
    </div>
  );
}

export function errorTitle(error: Error) {
  if (hasStatus(error, 403)) return 'Permission denied';
  if (isUnreachable(error)) return 'Cannot reach the datacenter';
  return hasStatus(error, 0) ? 'Cannot reach the server' : 'The request failed';
}

export function ErrorNotice({ error, title, retry }: { error: Error; title?: string; retry?: () => void }) {
  const action = retry && <button type="button" class="button" onClick={retry}>Retry</button>;
  return <Notice status="error" title={title ?? errorTitle(error)} action={action}>{error.message}</Notice>;
}

/** Renders a query: a placeholder, its error, or its data, with a warning if that is out of date. */
export function Loaded<T>({ query, children }: { query: Query<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, reload } = query;
  if (data === undefined) {
    return error ? <ErrorNotice error={error} retry={reload} /> : <div class="skeleton" role="status" aria-label="Loading" />;
  }
  return <>{error && <ErrorNotice title="These data are out of date" error={error} retry={reload} />}{children(data)}</>;
}

export const ServerWarning = ({ text }: { text?: string }) =>
  text ? <Notice status="warning" title="Done, with a warning">{text}</Notice> : null;

export const PartialList = () => <Notice status="info">This list omits what your token may not read.</Notice>;

const maxGaps = 20;

/** What the traffic figures do not cover. */
export function Gaps({ window: { Gaps: gaps }, open }: { window: ObservedWindow; open?: boolean }) {
  return gaps.length === 0 ? null : (
    <details class="gaps" open={open}>
      <summary><Icon name="warning" />{plural(gaps.length, 'gap')} in the observed traffic</summary>
      <ul>
        {gaps.slice(0, maxGaps).map((gap, index) => <li key={index}>{gap.Message}</li>)}
        {gaps.length > maxGaps && <li>and {count(gaps.length - maxGaps)} more</li>}
      </ul>
    </details>
  );
}
