import { isFailing, shownSuccess } from '../../api/health';
import type { CallStats, MapEdge, ServiceMap } from '../../api/mesh.generated';
import { isIdle, successStatus } from '../../api/traffic';
import { throughput } from '../../components/Stats';
import { count, percent } from '../../lib/format';

export type Selection = { node: string } | { from: string; to: string } | null;

export const edgeId = ({ Source, Destination }: Pick<MapEdge, 'Source' | 'Destination'>) => JSON.stringify([Source, Destination]);

/** Whether the edge, or one of its ends, is selected. */
export function isSelected({ Source, Destination }: MapEdge, selection: Selection) {
  if (!selection) return false;
  return 'node' in selection ? [Source, Destination].includes(selection.node) : Source === selection.from && Destination === selection.to;
}

/** Errors have the same two levels as on nodes and in tables. */
export function edgeState(stats: CallStats) {
  if (successStatus(shownSuccess(stats) ?? 1) === 'error') return 'critical';
  if (stats.Denied > 0) return 'denied';
  if (isFailing(shownSuccess(stats))) return 'failing';
  return isIdle(stats) ? 'idle' : 'healthy';
}

/** An edge has one color, so with both errors and denials the label names each, on a line of its own. */
export function edgeLabel(stats: CallStats) {
  const problems = [];
  const ratio = shownSuccess(stats);
  if (isFailing(ratio)) problems.push(`${percent(1 - ratio)} errors`);
  if (stats.Denied > 0) problems.push(`${count(stats.Denied)} denied`);
  if (problems.length > 0) return problems.join(',\n');
  return isIdle(stats) ? '' : throughput(stats);
}

/** Small maps are drawn as cards in layers, and larger ones as dots. */
export const isDetailed = ({ Nodes, Edges }: ServiceMap) => Nodes.length <= 50 && Edges.length <= 90;

export const card = { width: 176, height: 54 };
