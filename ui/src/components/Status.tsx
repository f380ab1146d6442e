import type { ComponentChildren } from 'preact';
import type { Outcome } from '../api/diagnostics';
import { Icon, type IconName } from './Icon';

const labels = { ok: 'OK', warning: 'Warning', error: 'Error', skipped: 'Skipped' };

export const healthOutcome = { passing: 'ok', warning: 'warning', critical: 'error', unknown: 'skipped' } as const;

/** Each status has its own shape, so that none depends on color. */
export function Status({ status, children }: { status: Outcome; children?: ComponentChildren }) {
  return <span class={`status ${status}`}><Icon name={status} label={children ? undefined : labels[status]} />{children}</span>;
}

export function Badge({ tone = '', icon, children }: { tone?: Outcome | 'accent' | ''; icon?: IconName; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{icon && <Icon name={icon} />}{children}</span>;
}
