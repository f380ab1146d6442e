import { isFailing } from '../../api/health';
import { isIdle, type MapEdge, type ServiceMap, type Stats } from '../../api/traffic';
import { throughput } from '../../components/Stats';
import { count, percent } from '../../lib/format';

export type Selection = { node: string } | { from: string; to: string } | null;

export const edgeId = ({ Source, Destination }: Pick<MapEdge, 'Source' | 'Destination'>) => JSON.stringify([Source, Destination]);

/** Whether the edge, or one of its ends, is selected. */
export function isSelected({ Source, Destination }: MapEdge, selection: Selection) {
  if (!selection) return false;
  return 'node' in selection ? [Source, Destination].includes(selection.node) : Source === selection.from && Destination === selection.to;
}

export function edgeState(stats: Stats) {
  if (stats.Denied > 0) return 'denied';
  if (isFailing(stats.SuccessRate)) return 'failing';
  return isIdle(stats) ? 'idle' : 'healthy';
}

export function edgeLabel(stats: Stats) {
  const errors = `${percent(1 - (stats.SuccessRate ?? 1))} errors`;
  return { denied: `${count(stats.Denied)} denied`, failing: errors, healthy: throughput(stats), idle: '' }[edgeState(stats)];
}

/** Small maps are drawn as cards in layers, and larger ones as dots. */
export const isDetailed = ({ Nodes, Edges }: ServiceMap) => Nodes.length <= 50 && Edges.length <= 90;

export const card = { width: 176, height: 54 };
