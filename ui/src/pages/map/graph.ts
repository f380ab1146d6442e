import cytoscape, { type ElementDefinition, type EventObjectEdge, type EventObjectNode } from 'cytoscape';
import type { MapEdge, ServiceMap } from '../../api/mesh.generated';
import { curve } from './curve';
import { edgeElement, elementId, nodeElement } from './elements';
import { uncoverLabel } from './labels';
import { arrange, type Layout, type Point } from './layout';
import { card, edgeId, edgeState, isSelected, type Selection } from './model';
import { mapStyle } from './style';

export interface GraphEvents {
  select: (selection: Selection) => void;
  open: (node: string) => void;
  viewport: (pan: Point, zoom: number) => void;
  moved: (positions: ReadonlyMap<string, Point>) => void;
}

/** Layouts outlive the page, so that a view looks the same when the user comes back to it. */
const layouts = new Map<string, Layout>();
const maxLayouts = 20;
const margin = 28;

/** The extra margin at the bottom, where the buttons lie on the map. */
const controlsHeight = 24;

/** Dots are labeled from this zoom on. Measuring hundreds of unreadable labels would delay the first frame. */
const readableZoom = 0.65;

const isAt = (a: Point, b: Point) => a.x === b.x && a.y === b.y;

/** The interactive drawing of one view of the map. */
export class MapGraph {
  private readonly cy: cytoscape.Core;
  private readonly key: string;
  private selection: Selection = null;
  private fitted = true;

  constructor(container: HTMLElement, view: string, private readonly detailed: boolean, private readonly events: GraphEvents) {
    this.key = `${detailed} ${view}`;
    const cy = (this.cy = cytoscape({
      container, style: mapStyle(detailed), minZoom: 0.08, maxZoom: 2.5, autounselectify: true, boxSelectionEnabled: false,
    }));
    cy.on('tap', (event) => event.target === cy && events.select(null));
    cy.on('tap', 'node, edge', (event: EventObjectEdge) => events.select(event.target.data('selection') as Selection));
    cy.on('dbltap', 'node', (event: EventObjectNode) => events.open(event.target.data('name') as string));
    cy.on('mouseover mouseout', 'node, edge', ({ type, target }: EventObjectNode) => {
      container.title = container.classList.toggle('pointing', type === 'mouseover') ? (target.data('label') as string) : '';
    });
    cy.on('viewport', () => events.viewport(cy.pan(), cy.zoom()));
    cy.on('dragpan scrollzoom pinchzoom', () => (this.fitted = false));
    cy.on('zoom', () => this.scaleLabels());
    cy.on('resize', () => this.fitted && !this.selection && this.fit());
    cy.on('drag', 'node', ({ target }: EventObjectNode) => {
      const layout = layouts.get(this.key);
      if (!layout) return;
      layout.positions.set(target.data('name') as string, { ...target.position() });
      target.connectedEdges().forEach((edge) => {
        layout.routes.set(edge.id(), []);
        if (detailed) curve(edge, layout);
      });
      events.moved(layout.positions);
    });
    cy.on('dragfree', 'node', () => this.uncoverLabels());
    cy.one('render', () => performance.mark('map drawn'));
  }

  update(map: ServiceMap, selection: Selection) {
    const ids = map.Nodes.map((node) => node.ID);
    const known = new Set(ids);
    const edges = map.Edges.filter((edge) => known.has(edge.Source) && known.has(edge.Destination));
    const links = edges.map((edge) => ({ id: edgeId(edge), source: edge.Source, target: edge.Destination }));
    const viewport = { width: this.cy.width() - 2 * margin, height: this.cy.height() - 2 * margin };
    const positionsBefore = new Map(layouts.get(this.key)?.positions);
    const layout = arrange(ids, links, this.detailed ? { card, viewport } : null, layouts.get(this.key));
    if (layout !== layouts.get(this.key)) {
      this.cy.elements().remove();
      if (layouts.size >= maxLayouts) layouts.clear();
      layouts.set(this.key, layout);
    }

    // Among dots, an ordinary edge is only a line of the backdrop until one of its ends is selected.
    const isInteractive = (edge: MapEdge) =>
      this.detailed || ['critical', 'denied', 'failing'].includes(edgeState(edge.Stats)) || isSelected(edge, selection);
    const added = this.sync([...map.Nodes.map((node) => nodeElement(node, layout)), ...edges.filter(isInteractive).map(edgeElement)]);
    if (this.detailed) added.edges().forEach((edge) => curve(edge, layout));
    if (added.nonempty()) this.uncoverLabels();
    if (selection ?? this.selection) this.highlight(selection);
    this.selection = selection;
    const mayHaveGrown = added.nodes().nonempty() || ids.some((id) => positionsBefore.get(id) !== layout.positions.get(id));
    if (this.fitted && mayHaveGrown) this.fit();
    this.scaleLabels();
    this.events.moved(layout.positions);
  }

  /** Changes only what differs, because every change restyles an element. Returns the new elements. */
  private sync(wanted: ElementDefinition[]) {
    const missing = new Map(wanted.map((element) => [element.data.id, element]));
    this.cy.batch(() => this.cy.elements().forEach((element) => {
      const { data, classes, position } = missing.get(element.id()) ?? {};
      if (!data) return void element.remove();
      missing.delete(element.id());
      if (position && element.isNode() && !isAt(element.position(), position)) element.position(position);
      const { label, size } = data as { label: string; size: number };
      if (element.data('label') !== label || element.data('size') !== size) element.data({ label, size });
      if (String(classes).split(' ').some((name) => !element.hasClass(name))) element.classes(String(classes));
    }));
    return this.cy.add([...missing.values()]);
  }

  /** Cards are drawn above the canvas, so they would hide a label. */
  private uncoverLabels() {
    if (!this.detailed) return;
    const cards = this.cy.nodes().map((node) => node.position());
    this.cy.edges().forEach((edge) => uncoverLabel(edge, cards));
  }

  private find(selection: Selection) {
    return selection ? this.cy.getElementById(elementId(selection)) : this.cy.collection();
  }

  /** Marks an element and its neighbors, and dims the rest. */
  private highlight(selection: Selection) {
    const chosen = this.find(selection);
    const near = chosen.nodes().closedNeighborhood().union(chosen).union(chosen.edges().connectedNodes());
    this.cy.batch(() => this.cy.elements().forEach((element) => {
      const isNear = near.has(element);
      element.toggleClass('chosen', chosen.has(element)).toggleClass('near', isNear).toggleClass('far', near.nonempty() && !isNear);
    }));
  }

  /** Labels all dots once there is room, and keeps the labels around the selection readable at any zoom. */
  private scaleLabels() {
    if (this.detailed) return;
    const zoom = this.cy.zoom();
    const fontSize = Math.round(12 / Math.min(1, zoom));
    this.cy.batch(() => {
      this.cy.nodes().toggleClass('labeled', zoom >= readableZoom);
      this.cy.elements('.near, .group').filter((element) => element.data('fontSize') !== fontSize).data({ fontSize });
    });
  }

  /** Pans to an element that is out of view, as it may be once the details take part of the screen. */
  reveal(selection: Selection) {
    const element = this.find(selection);
    const nodes = element.union(element.edges().connectedNodes());
    if (nodes.empty()) return;
    this.cy.resize();
    const { x1, y1, x2, y2 } = nodes.renderedBoundingBox();
    const shift = (from: number, to: number, size: number) => (from < 0 ? margin - from : to > size ? size - margin - to : 0);
    this.cy.panBy({ x: shift(x1, x2, this.cy.width()), y: shift(y1, y2, this.cy.height()) });
  }

  /** Computed from the positions, because measuring every label and edge of a large map is slow. */
  fit() {
    const points = this.cy.nodes().map((node) => node.position());
    if (points.length === 0) return;
    const [xs, ys] = [points.map(({ x }) => x), points.map(({ y }) => y)];
    const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
    const [width, height] = [this.cy.width(), this.cy.height() - controlsHeight];
    const scale = Math.min((width - 2 * margin) / (right - left + card.width), (height - 2 * margin) / (bottom - top + card.height));
    const zoom = Math.max(this.cy.minZoom(), Math.min(1.15, scale));
    this.cy.viewport({ zoom, pan: { x: (width - zoom * (left + right)) / 2, y: (height - zoom * (top + bottom)) / 2 } });
    this.fitted = true;
  }

  zoomBy(factor: number) {
    this.cy.zoom({ level: this.cy.zoom() * factor, renderedPosition: { x: this.cy.width() / 2, y: this.cy.height() / 2 } });
    this.fitted = false;
  }

  rearrange(map: ServiceMap) {
    layouts.delete(this.key);
    this.fitted = true;
    this.update(map, this.selection);
  }

  restyle() {
    this.cy.style(mapStyle(this.detailed));
  }

  destroy() {
    this.cy.destroy();
  }
}
