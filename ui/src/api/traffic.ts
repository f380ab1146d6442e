import { withParams, type Params } from '../lib/url';
import type { CallStats, TrafficSeries } from './mesh.generated';

export const seriesUrl = (params: Params) => withParams('/v1/mesh/traffic/series', params);

/** In seconds since the epoch. A point is drawn at the end of its period, so that an effect never appears before its cause. */
export const pointTimes = ({ Points, StepSeconds, Window }: TrafficSeries) => Points
  .map((point) => Date.parse(point.Time) / 1000)
  .map((start) => Math.max(start, Math.min(start + StepSeconds, Date.parse(Window.To) / 1000)));

export const isIdle = (stats: CallStats) => stats.Requests + stats.Connections + (stats.OpenConnections ?? 0) + stats.Denied === 0;

export const successStatus = (ratio: number) => (ratio >= 0.99 ? 'ok' : ratio >= 0.9 ? 'warning' : 'error');

export type Percentile = 50 | 95 | 99;

/** In milliseconds: of the requests, or without any, of the turns of the TCP connections. */
export const latencyOf = (stats: CallStats, percentile: Percentile) =>
  stats[`LatencyP${percentile}Ms`] ?? stats.Turns?.[`P${percentile}Ms`] ?? null;
