import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { MapNode, ServiceMap } from '../../api/mesh.generated';
import { isIdle, latencyOf } from '../../api/traffic';
import { theme } from '../../lib/theme';
import { Icon, IconButton } from '../../components/Icon';
import { throughput } from '../../components/Stats';
import { healthOutcome, Status } from '../../components/Status';
import { latency, plural } from '../../lib/format';
import { MapGraph } from './graph';
import type { Point } from './layout';
import { card, isSelected, type Selection } from './model';

interface CanvasProps {
  map: ServiceMap;
  /** Identifies what is shown. The component must be mounted again when this or `detailed` changes. */
  view: string;
  detailed: boolean;
  selection: Selection;
  onSelect: (selection: Selection) => void;
  onOpen: (node: string) => void;
}

function caption({ Kind, Services, Stats }: MapNode) {
  if (Kind === 'group') return plural(Services, 'service');
  if (isIdle(Stats)) return Kind === 'service' ? 'No inbound calls' : Kind === 'gateway' ? 'Gateway' : 'External';
  const p99 = latencyOf(Stats, 99);
  return p99 === null ? throughput(Stats) : `${throughput(Stats)} · ${latency(p99)}`;
}

/** All edges as one path, which costs a fraction of what as many Cytoscape elements would. */
function backdrop({ Edges }: ServiceMap, positions: ReadonlyMap<string, Point>) {
  const lines = Edges.map((edge) => [positions.get(edge.Source), positions.get(edge.Destination)]);
  return lines.map(([from, to]) => (from && to ? `M${from.x | 0} ${from.y | 0}L${to.x | 0} ${to.y | 0}` : '')).join('');
}

export function Canvas(props: CanvasProps) {
  const { map, view, detailed, selection, onSelect } = props;
  const latest = useRef(props);
  latest.current = props;
  const host = useRef<HTMLDivElement>(null);
  const layer = useRef<HTMLDivElement>(null);
  const graph = useRef<MapGraph | null>(null);
  const [positions, setPositions] = useState(new Map<string, Point>());
  const selectionKey = JSON.stringify(selection);
  const chosen = selection && 'node' in selection ? selection.node : null;

  useLayoutEffect(() => {
    if (!host.current) return;
    const created = new MapGraph(host.current, view, detailed, {
      select: (next) => latest.current.onSelect(next),
      open: (node) => latest.current.onOpen(node),
      viewport: ({ x, y }, zoom) => layer.current?.style.setProperty('transform', `translate(${x}px, ${y}px) scale(${zoom})`),
      moved: (moved) => setPositions(new Map(moved)),
    });
    graph.current = created;
    return () => created.destroy();
  }, []);
  useLayoutEffect(() => graph.current?.restyle(), [theme.use()]);
  useLayoutEffect(() => graph.current?.update(map, selection), [map, selectionKey]);
  useLayoutEffect(() => graph.current?.reveal(selection), [selectionKey]);

  const selectedEdges = map.Edges.filter((edge) => isSelected(edge, selection));
  const near = new Set([chosen, ...selectedEdges.flatMap((edge) => [edge.Source, edge.Destination])]);
  const nodeCard = (node: MapNode) => {
    const at = positions.get(node.ID);
    return at && (
      <button key={node.ID} class={`node ${node.Kind} ${node.Health} ${selection && !near.has(node.ID) ? 'far' : ''}`}
        aria-pressed={node.ID === chosen} onClick={() => onSelect({ node: node.ID })}
        onFocus={() => graph.current?.reveal({ node: node.ID })}
        style={{ width: `${card.width}px`, height: `${card.height}px`, left: `${at.x}px`, top: `${at.y}px` }}>
        <span class="glyph"><Icon name={node.Kind} /></span>
        <span class="grow"><strong class="truncate">{node.Label}</strong> <small class="truncate">{caption(node)}</small></span>
        {(node.Health === 'warning' || node.Health === 'critical') && <Status status={healthOutcome[node.Health]} />}
      </button>
    );
  };
  const summary = `Map of ${plural(map.Nodes.length, 'node')} and ${plural(map.Edges.length, 'edge')}. The table view lists the same data.`;
  return (
    <div class="map-canvas">
      <div class="map-graph" ref={host} role="img" aria-label={summary} />
      <div class={`map-layer ${detailed ? '' : 'backdrop'}`} ref={layer}>
        {detailed ? map.Nodes.map(nodeCard)
          : <svg class={selection ? 'far' : ''} aria-hidden="true"><path d={backdrop(map, positions)} /></svg>}
      </div>
      <div class="map-controls">
        <IconButton icon="plus" label="Zoom in" onClick={() => graph.current?.zoomBy(1.4)} />
        <IconButton icon="minus" label="Zoom out" onClick={() => graph.current?.zoomBy(1 / 1.4)} />
        <IconButton icon="fit" label="Fit to the screen" onClick={() => graph.current?.fit()} />
        <IconButton icon="refresh" label="Arrange again" onClick={() => graph.current?.rearrange(map)} />
      </div>
    </div>
  );
}
