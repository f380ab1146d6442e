import type { ElementDefinition } from 'cytoscape';
import type { CallStats, MapEdge, MapNode } from '../../api/mesh.generated';
import type { Layout } from './layout';
import { edgeId, edgeLabel, edgeState, type Selection } from './model';

/** Nodes and edges share Cytoscape's IDs, and a service may have any name. */
export const elementId = (selection: NonNullable<Selection>) =>
  'node' in selection ? JSON.stringify([selection.node]) : edgeId({ Source: selection.from, Destination: selection.to });

/** The order of magnitude of the traffic, from 0 to 4. Whole steps keep small changes of the rate from restyling an element. */
const weight = (stats: CallStats) => Math.min(4, Math.round(Math.log10(1 + stats.RequestsPerSecond + (stats.OpenConnections ?? 0))));

export function nodeElement({ ID, Label, Kind, Health, Services, Stats }: MapNode, { positions }: Layout): ElementDefinition {
  const selection = { node: ID };
  const size = Kind === 'group' ? Math.min(64, 22 + 2 * Math.round(Math.sqrt(Services))) : 18 + 4 * weight(Stats);
  return {
    group: 'nodes',
    data: { id: elementId(selection), name: ID, label: Label, size, selection },
    classes: `${Kind} ${Health}`,
    position: { x: 0, y: 0, ...positions.get(ID) },
  };
}

export function edgeElement({ Source, Destination, Stats }: MapEdge): ElementDefinition {
  const selection = { from: Source, to: Destination };
  const [source, target] = [elementId({ node: Source }), elementId({ node: Destination })];
  return {
    group: 'edges',
    data: { id: elementId(selection), source, target, label: edgeLabel(Stats), size: 1.5 + 0.5 * weight(Stats), selection },
    classes: edgeState(Stats),
  };
}
