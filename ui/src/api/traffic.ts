import { withParams, type Params } from '../lib/url';

export interface TrafficWindow {
  From: string;
  To: string;
  Seconds: number;
  Gaps: { Kind: string; Subject: string; Message: string }[];
}

export interface Stats {
  Requests: number;
  Errors: number;
  Denied: number;
  RequestsPerSecond: number;
  SuccessRate: number | null;
  LatencyP50Ms: number | null;
  LatencyP95Ms: number | null;
  LatencyP99Ms: number | null;
  Connections: number;
  OpenConnections: number;
  RequestBytes: number;
  ResponseBytes: number;
  Flags: Record<string, number>;
}

export interface ServiceTraffic {
  Name: string;
  Instances: number;
  Healthy: number;
  Meshed: number;
  Stats: Stats;
  Subsets: { Subset: string; Datacenter: string; Stats: Stats }[];
}

export interface ServiceList {
  Window: TrafficWindow;
  Total: Stats;
  Services: ServiceTraffic[];
}

export interface Edge {
  Source: string;
  SourceDatacenter: string;
  Destination: string;
  Datacenter: string;
  Subset: string;
  Protocol: string;
  MutualTLS: boolean;
  Stats: Stats;
}

export interface Breakdown {
  Window: TrafficWindow;
  /** Caller is set where the figures come from that caller's proxies. */
  Rows: { Key: string; Caller: string; Stats: Stats }[];
}

export type Rates = Record<'Requests' | 'Connections' | 'Errors' | 'Denied', number>;

export interface Series {
  Window: TrafficWindow;
  /** Repeats the parameter, if the server knows it. */
  Subset?: string;
  /** Of the same calls as the points. An older server leaves it out. */
  Total?: Stats;
  StepSeconds: number;
  Points: { Time: string; Stats: Stats | null; PerSecond?: Rates }[];
}

export interface MapNode {
  ID: string;
  Label: string;
  Kind: 'service' | 'gateway' | 'group' | 'external';
  Namespace: string;
  Services: number;
  Health: 'passing' | 'warning' | 'critical' | 'unknown';
  Stats: Stats;
}

export type MapEdge = Pick<Edge, 'Source' | 'Destination' | 'Stats'>;

export interface ServiceMap {
  Window: TrafficWindow;
  Aggregated: boolean;
  TotalServices: number;
  Nodes: MapNode[];
  Edges: MapEdge[];
  OmittedEdges: number;
}

export interface TapEvent {
  Time: string;
  Proxy: string;
  Direction: 'inbound' | 'outbound';
  Source: string;
  Destination: string;
  Protocol: string;
  Method: string;
  Path: string;
  Status: number;
  GrpcStatus?: number | null;
  Flag: string;
  DurationMs: number;
  ResponseBytes: number;
  TraceID: string;
  Headers?: Record<string, string> | null;
  Skipped: number;
}

export const seriesUrl = (params: Params) => withParams('/v1/mesh/traffic/series', params);

/** In seconds since the epoch. A point is drawn at the end of its period, so that an effect never appears before its cause. */
export const pointTimes = ({ Points, StepSeconds, Window }: Series) => Points
  .map((point) => Date.parse(point.Time) / 1000)
  .map((start) => Math.max(start, Math.min(start + StepSeconds, Date.parse(Window.To) / 1000)));

export const isIdle = (stats: Stats) => stats.Requests + stats.Connections + stats.OpenConnections + stats.Denied === 0;

export const successStatus = (ratio: number) => (ratio >= 0.99 ? 'ok' : ratio >= 0.9 ? 'warning' : 'error');
