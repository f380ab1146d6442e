import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { TimedChange } from '../api/history';
import { cssVariable, theme } from '../lib/theme';
import { clock, none } from '../lib/format';
import { ChangeMarks } from './ChangeMarks';

export interface Line {
  label: string;
  /** The name of a custom property. */
  color: 'accent' | 'teal' | 'warning-solid' | 'error-solid' | 'violet';
  values: (number | null)[];
  dashed?: boolean;
  filled?: boolean;
}

interface ChartProps {
  label: string;
  /** Seconds since the epoch. */
  times: number[];
  lines: Line[];
  changes: TimedChange[];
  format: (value: number) => string;
  /** The top of the axis; by default a little above the highest value. */
  top?: number;
}

const height = 164;
/** The space around the plotting area, in pixels. */
const inset = { top: 22, right: 16, bottom: 26, left: 54 };

function options({ lines, format, top }: ChartProps, width: number, onCursor: (index: number | null) => void): uPlot.Options {
  const axis = { stroke: cssVariable('muted'), font: `11px ${cssVariable('font')}`, ticks: { show: false } };
  const fade = (color: string) => ({ ctx, bbox }: uPlot) => {
    const gradient = ctx.createLinearGradient(0, bbox.top, 0, bbox.top + bbox.height);
    gradient.addColorStop(0, `${color}40`);
    gradient.addColorStop(1, `${color}05`);
    return gradient;
  };
  return {
    width,
    height,
    padding: [inset.top, inset.right, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: { y: { range: (_plot, _min, max: number | null) => [0, top ?? (max ? max * 1.15 : 1)] } },
    axes: [
      {
        ...axis, size: inset.bottom, space: 44, incrs: [60, 120, 300, 600, 900, 1800, 3600], grid: { show: false },
        values: (_plot, ticks) => ticks.map((time) => clock(time * 1000).slice(0, 5)),
      },
      {
        ...axis, size: inset.left, space: 32, grid: { stroke: cssVariable('line'), width: 1 },
        values: (_plot, ticks) => ticks.map(format),
      },
    ],
    series: [{}, ...lines.map(({ color, dashed, filled }) => ({
      stroke: cssVariable(color),
      fill: filled ? fade(cssVariable(color)) : undefined,
      dash: dashed ? [4, 4] : undefined,
      width: 1.75,
      points: { show: (plot: uPlot, series: number) => (plot.data[series] as Line['values']).filter((value) => value !== null).length < 3 },
    }))],
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
  };
}

/** A card with a figure above its chart. */
export function ChartCard(props: { title: string; value: ComponentChildren; unit?: string; children: ComponentChildren }) {
  return (
    <section class="card metric">
      <h2>{props.title}</h2>
      <p class="metric-value">{props.value}{props.unit && <small>{props.unit}</small>}</p>
      {props.children}
    </section>
  );
}

/** A time series. The legend shows the values under the pointer, or else the latest ones. */
export function Chart(props: ChartProps) {
  const { label, times, lines, changes, format } = props;
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [cursor, setCursor] = useState<number | null>(null);
  const data: uPlot.AlignedData = [times, ...lines.map((line) => line.values)];

  useLayoutEffect(() => {
    const element = host.current;
    if (!element) return;
    const created = (plot.current = new uPlot(options(props, element.clientWidth, setCursor), data, element));
    const observer = new ResizeObserver(() => element.clientWidth > 0 && created.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme.use()]);
  useLayoutEffect(() => plot.current?.setData(data), [lines]);

  const time = cursor === null ? undefined : times[cursor];
  return (
    <div class="chart">
      <div class="plot">
        <div ref={host} role="img" aria-label={`${label} over time`} />
        <div class="marks" style={{ inset: `${inset.top}px ${inset.right}px ${inset.bottom}px ${inset.left}px` }}>
          <ChangeMarks changes={changes} times={times} />
        </div>
      </div>
      <ul class="legend">
        {lines.map((line) => {
          const value = (cursor === null ? line.values.at(-1) : line.values[cursor]) ?? null;
          return (
            <li key={line.label}>
              <i class={line.dashed ? 'dashed' : ''} style={{ color: `var(--${line.color})` }} />
              {line.label} <b>{value === null ? none : format(value)}</b>
            </li>
          );
        })}
      </ul>
      {time !== undefined && <span class="chart-time">{clock(time * 1000)}</span>}
    </div>
  );
}
