import type { EdgeSingular } from 'cytoscape';
import type { Point } from './layout';
import { card } from './model';

/** Room for the usual labels. A fixed size keeps a label from moving when its figures change. */
const label = { width: 104, height: 36 };
const samplesPerSegment = 12;

const between = (a: Point, b: Point, share: number): Point => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });

/** Points on an edge. Cytoscape draws a quadratic Bézier segment for each control point, and joins them halfway between those. */
function pointsOn(edge: EdgeSingular): Point[] {
  const controls = (edge.controlPoints() as Point[] | undefined) ?? [];
  return controls.flatMap((control, index) => {
    const [previous, next] = [controls[index - 1], controls[index + 1]];
    const start = previous ? between(previous, control, 0.5) : edge.sourceEndpoint();
    const end = next ? between(control, next, 0.5) : edge.targetEndpoint();
    const shares = Array.from({ length: samplesPerSegment }, (_, step) => step / samplesPerSegment);
    return shares.map((share) => between(between(start, control, share), between(control, end, share), share));
  });
}

/** Points above and below the middle, for an edge that has no free stretch, such as a short loop. */
const pointsBeside = ({ x, y }: Point) => [1, 2, 3, 4].flatMap((step) => [{ x, y: y - 12 * step }, { x, y: y + 12 * step }]);

const isCovered = (place: Point, center: Point) =>
  Math.abs(place.x - center.x) < (card.width + label.width) / 2 && Math.abs(place.y - center.y) < (card.height + label.height) / 2;

/**
 * Moves a label from the middle of its edge to the nearest place that no card covers. The layout reserves room only for the edges that
 * it routed: not for those that appeared later, lead backwards or belong to a card that was dragged.
 */
export function uncoverLabel(edge: EdgeSingular, cards: Point[]) {
  const middle = edge.midpoint();
  const distance = ({ x, y }: Point) => Math.hypot(x - middle.x, y - middle.y);
  const places = [middle, ...pointsOn(edge).sort((a, b) => distance(a) - distance(b)), ...pointsBeside(middle)];
  const free = places.find((place) => !cards.some((center) => isCovered(place, center))) ?? middle;
  edge.style({ 'text-margin-x': free.x - middle.x, 'text-margin-y': free.y - middle.y });
}
