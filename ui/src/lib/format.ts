export const none = '–';

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const significant = (value: number, digits = 3) => String(Number(value.toPrecision(digits)));

export const count = (value: number) => whole.format(value);

export const plural = (value: number, noun: string, nouns = `${noun}s`) => `${count(value)} ${value === 1 ? noun : nouns}`;

/** "Client errors" for "client-errors". */
export const sentenceCase = (name: string) => name.charAt(0).toUpperCase() + name.slice(1).replace(/[-_]/g, ' ');

export function rate(value: number): string {
  if (value >= 999_500) return `${significant(value / 1e6)}M`;
  if (value >= 999.5) return `${significant(value / 1e3)}k`;
  if (value > 0 && value < 0.01) return '<0.01';
  return value < 1 ? String(Number(value.toFixed(2))) : significant(value);
}

/** Never rounds to 100% or 0%, so that a single failure or success stays visible. */
export function percent(ratio: number | null): string {
  if (ratio === null) return none;
  if (ratio === 0 || ratio === 1) return `${ratio * 100}%`;
  return `${Math.min(99.9, Math.max(0.1, ratio * 100)).toFixed(1)}%`;
}

export function latency(ms: number | null): string {
  if (ms === null) return none;
  return ms >= 999.5 ? `${significant(ms / 1000)} s` : `${significant(ms, ms < 100 ? 2 : 3)} ms`;
}

export function bytes(value: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${Number((value / 1024 ** power).toFixed(1))} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

const units = [['year', 365 * 86_400], ['day', 86_400], ['hour', 3600], ['minute', 60]] as const;

export function duration(seconds: number): string {
  const [unit, size] = units.find(([, size]) => seconds >= 2 * size) ?? ['second', 1];
  return plural(Math.round(seconds / size), unit);
}

export function relative(time: string, now = Date.now()): string {
  const seconds = (Date.parse(time) - now) / 1000;
  if (Math.abs(seconds) < 2) return 'now';
  return seconds > 0 ? `in ${duration(seconds)}` : `${duration(-seconds)} ago`;
}

const clockFormat = new Intl.DateTimeFormat('en-US', { timeStyle: 'medium', hourCycle: 'h23' });

export const clock = (time: string | number) => clockFormat.format(new Date(time));

/** Quotes a word for a POSIX shell, so that a copied command treats it as text. */
export const shellWord = (word: string) => (/^[\w./:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
