import type { EdgeSingular } from 'cytoscape';
import type { Layout } from './layout';
import { card } from './model';

/** Shapes an edge between two cards: out of the side that faces the next layer, along its route, and into the opposite side. */
export function curve(edge: EdgeSingular, { vertical, routes }: Layout) {
  const [source, target] = [edge.source().position(), edge.target().position()];
  const side = vertical ? { x: 0, y: card.height / 2 } : { x: card.width / 2, y: 0 };
  const start = { x: source.x + side.x, y: source.y + side.y };
  const [dx, dy] = [target.x - side.x - start.x, target.y - side.y - start.y];
  const advance = vertical ? dy : dx;
  edge.removeStyle();
  if (edge.isLoop()) return;
  if (advance < 20) {
    edge.style({ 'curve-style': 'unbundled-bezier', 'control-point-distances': vertical ? -220 : -130, 'control-point-weights': 0.5 });
    return;
  }

  const through = (routes.get(edge.id()) ?? []).map(({ x, y }) => ({ x: x - start.x, y: y - start.y }));
  const reach = through.length === 0 ? advance / 3 : vertical ? 16 : 26;
  const lead = vertical ? { x: 0, y: reach } : { x: reach, y: 0 };
  const points = [lead, ...through, { x: dx - lead.x, y: dy - lead.y }];
  const length = Math.hypot(dx, dy);
  edge.style({
    'curve-style': 'unbundled-bezier',
    'edge-distances': 'endpoints',
    'source-endpoint': `${side.x}px ${side.y}px`,
    'target-endpoint': `${-side.x}px ${-side.y}px`,
    'control-point-weights': points.map(({ x, y }) => (x * dx + y * dy) / length ** 2),
    'control-point-distances': points.map(({ x, y }) => (y * dx - x * dy) / length),
  });
}
