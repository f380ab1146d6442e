import { clock, relative } from '../lib/format';

/** Relative to now, or as the local time of day; UTC on hover. */
export function Time({ value, exact }: { value: string; exact?: boolean }) {
  return <time dateTime={value} title={new Date(value).toUTCString()}>{exact ? clock(value) : relative(value)}</time>;
}
