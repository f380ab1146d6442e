const circle = (x: number, y: number, r: number) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
const ring = circle(10, 10, 7.5);

/** Outlines on a 20 by 20 grid. */
const paths = {
  overview: 'M3 3h5.5v7H3zM11.5 3H17v4h-5.5zM11.5 10H17v7h-5.5zM3 13h5.5v4H3z',
  map: `${circle(4.5, 10, 2.2)}${circle(15.5, 4.5, 2.2)}${circle(15.5, 15.5, 2.2)}M6.5 9l7-3.5M6.5 11l7 3.5`,
  service: 'M10 2.5l6.5 3.6v7.8L10 17.5l-6.5-3.6V6.1zM3.8 6.3L10 9.8l6.2-3.5M10 9.8v7.4',
  gateway: 'M11 3h5v14h-5M3 10h9M9 6.8l3.2 3.2L9 13.2',
  group: 'M10 3l7.5 4-7.5 4-7.5-4zM2.5 10.4l7.5 4 7.5-4M2.5 13.6l7.5 4 7.5-4',
  external: `${ring}M2.5 10h15M10 2.5c-4.2 4.2-4.2 10.8 0 15c4.2-4.2 4.2-10.8 0-15`,
  shield: 'M10 2.5l6 2.2v5c0 3.8-2.6 6.4-6 7.8-3.4-1.4-6-4-6-7.8v-5zM7.4 9.9l1.9 1.9 3.4-3.6',
  key: `${circle(6.5, 13.5, 3.5)}M9 11l8-8M14.5 5.5l2.3 2.3M12.2 7.8l1.6 1.6`,
  proxy: 'M3 7h13M13 4l3 3-3 3M17 13H4M7 10l-3 3 3 3',
  server: 'M3 3.5h14v5.3H3zM3 11.2h14v5.3H3zM6 6.2h.01M6 13.9h.01',
  certificate: `${circle(10, 7.5, 5)}M7 11.7l-1 6 4-2 4 2-1-6`,
  search: `${circle(9, 9, 5.5)}M13 13l4 4`,
  sun: `${circle(10, 10, 3.2)}M10 2v1.5M10 16.5V18M2 10h1.5M16.5 10H18M4.3 4.3l1.1 1.1m9.2 9.2l1.1 1.1`
    + 'M4.3 15.7l1.1-1.1m9.2-9.2l1.1-1.1',
  moon: 'M16.8 11.8A7.2 7.2 0 0 1 8.2 3.2a7.2 7.2 0 1 0 8.6 8.6z',
  ok: `${ring}M6.8 10.2l2.2 2.2 4.2-4.6`,
  warning: 'M10 3l7.8 13.5H2.2zM10 8.3v3.4M10 14.2h.01',
  error: 'M7 2.7h6L17.3 7v6L13 17.3H7L2.7 13V7zM7.7 7.7l4.6 4.6M12.3 7.7l-4.6 4.6',
  skipped: `${ring}M7 10h6`,
  info: `${ring}M10 9.3v4.2M10 6.6h.01`,
  deny: `${ring}M4.8 15.2L15.2 4.8`,
  lock: 'M4.5 9h11v8h-11zM7 9V6a3 3 0 0 1 6 0v3',
  unlock: 'M4.5 9h11v8h-11zM7 9V6a3 3 0 0 1 5.8-1',
  folder: 'M2.5 4.5h5l2 2h8v9.5h-15z',
  file: 'M5 2.5h6.5L15.5 6.5v11H5zM11.3 2.8v3.9h3.9',
  pulse: 'M2 10h3.5L8 4l4 12 2.5-6H18',
  plus: 'M10 4v12M4 10h12',
  minus: 'M4 10h12',
  close: 'M5 5l10 10M15 5L5 15',
  check: 'M4.5 10.5l3.5 3.5 7.5-8',
  copy: 'M7 7h10v10H7zM13 4.5V3H3v10h1.5',
  trash: 'M3.5 5.5h13M8 5.5V3h4v2.5M5 5.5l.8 11.5h8.4l.8-11.5',
  fit: 'M3 7.5V3h4.5M12.5 3H17v4.5M17 12.5V17h-4.5M7.5 17H3v-4.5',
  refresh: 'M16.5 10a6.5 6.5 0 1 1-2.2-4.9L16.5 7M16.5 3v4h-4',
  arrow: 'M4 10h12M12 6l4 4-4 4',
  up: 'M5.5 12.5L10 8l4.5 4.5',
  down: 'M5.5 8L10 12.5 14.5 8',
  left: 'M12 5.5L7.5 10l4.5 4.5',
  right: 'M8 5.5l4.5 4.5L8 14.5',
};

export type IconName = keyof typeof paths;

export function Icon({ name, label }: { name: IconName; label?: string }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" role={label ? 'img' : undefined} aria-label={label} aria-hidden={!label}>
      <path d={paths[name]} />
    </svg>
  );
}

export function IconButton({ icon, label, ...rest }: { icon: IconName; label: string; onClick: () => void; disabled?: boolean }) {
  return <button type="button" class="button quiet square" aria-label={label} title={label} {...rest}><Icon name={icon} /></button>;
}

export function Logo() {
  return (
    <svg class="logo" viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" fill="#4f5be7" />
      <path d="M10 16 22 9M10 16l12 7M22 9v14" stroke="#fff" stroke-opacity=".65" stroke-width="1.8" />
      <path d={circle(10, 16, 3.6) + circle(22, 9, 2.8) + circle(22, 23, 2.8)} fill="#fff" />
    </svg>
  );
}
