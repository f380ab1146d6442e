import { Graph, layout as layered } from '@dagrejs/dagre';
import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force';

export interface Point {
  x: number;
  y: number;
}

export interface Link {
  id: string;
  source: string;
  target: string;
}

export interface Size {
  width: number;
  height: number;
}

export interface Cards {
  card: Size;
  viewport: Size;
}

export interface Layout {
  vertical: boolean;
  positions: Map<string, Point>;
  /** The points that each link passes through; none unless the layout has routed it. */
  routes: Map<string, Point[]>;
  /** The nodes that had a link when the whole graph was last arranged. */
  arranged: Set<string>;
}

const dotSpacing = 44;

function layers({ arranged }: Layout, links: Link[], { card, viewport }: Cards, vertical: boolean) {
  const spacing = vertical ? { rankdir: 'TB', nodesep: 48, ranksep: 56 } as const : { rankdir: 'LR', nodesep: 64, ranksep: 48 } as const;
  const graph = new Graph().setGraph({ ...spacing, edgesep: 24 });
  for (const id of arranged) graph.setNode(id, { ...card });
  const label = vertical ? { width: 104, height: 18 } : { width: 84, height: 26 };
  for (const link of links) graph.setEdge(link.source, link.target, { ...label, labelpos: 'c' });
  layered(graph);
  const { width, height } = graph.graph() as Size;
  return { graph, scale: Math.min(1, viewport.width / width, viewport.height / height) };
}

/** Calls run from left to right, unless top to bottom fits the screen much better. */
function arrangeInLayers(layout: Layout, links: Link[], cards: Cards) {
  const across = layers(layout, links, cards, false);
  const down = across.scale < 0.8 ? layers(layout, links, cards, true) : across;
  layout.vertical = down.scale > 1.15 * across.scale;
  const { graph } = layout.vertical ? down : across;
  for (const id of layout.arranged) {
    const { x, y } = graph.node(id) as Point;
    layout.positions.set(id, { x, y });
  }
  for (const link of links) layout.routes.set(link.id, (graph.edge(link.source, link.target) as { points: Point[] }).points.slice(1, -1));
  untangle(layout, links);
}

/** Dagre may order the labels between two layers so that links cross twice, so their places are handed out again in order. */
function untangle({ positions, routes, vertical }: Layout, links: Link[]) {
  const [along, across] = vertical ? ['y', 'x'] as const : ['x', 'y'] as const;
  const short = links.flatMap(({ id, source, target }) => {
    const [from, to, route] = [positions.get(source), positions.get(target), routes.get(id)];
    return from && to && route?.[0] && route.length === 1 ? [{ id, label: route[0], middle: from[across] + to[across] }] : [];
  });
  const places = short.map(({ label }) => label).sort((a, b) => a[along] - b[along] || a[across] - b[across]);
  short.sort((a, b) => a.label[along] - b.label[along] || a.middle - b.middle);
  for (const [index, { id }] of short.entries()) routes.set(id, places.slice(index, index + 1));
}

/** A layered layout takes seconds at hundreds of nodes; a short force simulation does not, and is just as deterministic. */
function arrangeByForce(layout: Layout, links: Link[]) {
  const ticks = 50;
  // A few dots, such as groups, are labeled from the start, and labels need more room across than down.
  const { radius, stretch, settling } = layout.arranged.size <= 100
    ? { radius: 1.3 * dotSpacing, stretch: 1.6, settling: 25 }
    : { radius: dotSpacing / 2, stretch: 1, settling: 5 };
  const nodes = [...layout.arranged].map((id) => ({ id, x: NaN, y: NaN }));
  forceSimulation(nodes)
    .alphaDecay(1 - 0.01 ** (1 / ticks))
    .force('link', forceLink(links.map((link) => ({ ...link }))).id((node) => (node as { id: string }).id).distance(2 * dotSpacing))
    .force('charge', forceManyBody().strength(-420).theta(1.4))
    .force('x', forceX().strength(0.05))
    .force('y', forceY().strength(0.13))
    .stop()
    .tick(ticks - settling)
    .force('collide', forceCollide(radius))
    .tick(settling);
  for (const { id, x, y } of nodes) layout.positions.set(id, { x: x * stretch, y });
}

/** Puts nodes without links in rows below everything else. A link that passes a layer can run lower than any node. */
function placeInRows({ positions, routes }: Layout, ids: string[], cell: Size) {
  const taken = [...positions.values(), ...[...routes.values()].flat()];
  const [xs, ys] = [taken.map(({ x }) => x), taken.map(({ y }) => y)];
  const [left, right, top] = xs.length > 0 ? [Math.min(...xs), Math.max(...xs), Math.max(...ys) + 1.25 * cell.height] : [0, 0, 0];
  const landscape = Math.ceil(Math.sqrt((1.6 * ids.length * cell.height) / cell.width));
  const columns = Math.max(Math.floor((right - left) / cell.width) + 1, landscape);
  for (const [index, id] of ids.entries()) {
    positions.set(id, { x: left + (index % columns) * cell.width, y: top + Math.floor(index / columns) * cell.height });
  }
}

/** Takes the nearest free place in the layer next to a neighbor. */
function placeBeside(layout: Layout, id: string, links: Link[], cell: Size) {
  const { positions, vertical } = layout;
  const link = links.find(({ source, target }) => (source === id && positions.has(target)) || (target === id && positions.has(source)));
  const neighbor = link && positions.get(link.source === id ? link.target : link.source);
  if (!neighbor) return placeInRows(layout, [id], cell);
  const along = link.source === id ? -1.45 : 1.45;
  const taken = [...positions.values()];
  for (let step = 0; !positions.has(id); step++) {
    const aside = (step % 2 ? 1 : -1) * Math.ceil(step / 2);
    const [x, y] = [neighbor.x + (vertical ? aside : along) * cell.width, neighbor.y + (vertical ? along : aside) * cell.height];
    if (taken.every((other) => Math.abs(other.x - x) >= cell.width || Math.abs(other.y - y) >= cell.height)) positions.set(id, { x, y });
  }
}

/** Forgets the places of idle cards between the ends of a new link, which would otherwise seem to lead through them. */
function makeWay({ positions, routes, arranged }: Layout, links: Link[], idle: string[], card: Size) {
  const isBetween = (value: number, a: number, b: number, size: number) =>
    value > Math.min(a, b) - size / 2 && value < Math.max(a, b) + size / 2;
  for (const link of links.filter(({ id }) => !routes.has(id))) {
    routes.set(link.id, []);
    const [from, to] = [positions.get(link.source), positions.get(link.target)];
    for (const id of idle) {
      const at = positions.get(id);
      if (from && to && at && isBetween(at.x, from.x, to.x, card.width) && isBetween(at.y, from.y, to.y, card.height)) {
        positions.delete(id);
        arranged.delete(id);
      }
    }
  }
}

/**
 * Gives every node a position. Nodes of the previous layout keep theirs, unless a third of the linked nodes are new to it, as when
 * traffic starts; then the whole graph is arranged again. An idle card also yields to a new link. Without cards, nodes are dots.
 */
export function arrange(ids: string[], allLinks: Link[], cards: Cards | null, previous?: Layout): Layout {
  const links = allLinks.filter((link) => link.source !== link.target);
  const linked = new Set(links.flatMap((link) => [link.source, link.target]).sort());
  const cell = cards ? { width: cards.card.width + 32, height: cards.card.height + 30 } : { width: 2 * dotSpacing, height: dotSpacing };
  const isMostlyKnown = previous && [...linked].filter((id) => !previous.arranged.has(id)).length <= linked.size / 3;
  const layout: Layout = isMostlyKnown ? previous : { vertical: false, positions: new Map(), routes: new Map(), arranged: linked };

  if (isMostlyKnown) {
    for (const id of [...linked].filter((node) => !layout.positions.has(node))) placeBeside(layout, id, links, cell);
    if (cards) makeWay(layout, links, ids.filter((id) => !linked.has(id)), cards.card);
  } else if (linked.size > 0) {
    if (cards) arrangeInLayers(layout, links, cards);
    else arrangeByForce(layout, links);
  }
  placeInRows(layout, ids.filter((id) => !layout.positions.has(id)), cell);
  return layout;
}
