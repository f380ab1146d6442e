import type { StylesheetJson } from 'cytoscape';
import { cssVariable } from '../../lib/theme';
import { card } from './model';

/** Cards are HTML above the canvas, so in a detailed map the nodes only take clicks and anchor the edges. */
export function mapStyle(detailed: boolean): StylesheetJson {
  const [canvas, text, muted, edge, accent] = ['canvas', 'text', 'muted', 'edge', 'accent'].map(cssVariable);
  const [warning, error] = ['warning-solid', 'error-solid'].map(cssVariable);
  const label = { 'font-family': cssVariable('font'), 'text-background-color': canvas, 'text-background-padding': '3px' };
  const line = (color?: string) => ({ 'line-color': color, 'target-arrow-color': color });
  const labeledEdge = { label: 'data(label)', 'text-background-opacity': 1, 'text-wrap': 'wrap' };

  const cards = [
    { selector: 'node', style: { ...card, shape: 'round-rectangle', 'background-opacity': 0 } },
    { selector: 'edge', style: { ...labeledEdge, 'curve-style': 'bezier' } },
  ];
  const dots = [
    {
      selector: 'node',
      style: {
        ...label, width: 'data(size)', height: 'data(size)', 'background-color': edge, color: text, 'font-size': 13,
        'text-valign': 'bottom', 'text-margin-y': 4,
      },
    },
    { selector: 'node.labeled, node.group, node.near', style: { label: 'data(label)' } },
    { selector: 'node.passing', style: { 'background-color': cssVariable('dot') } },
    { selector: 'node.warning', style: { 'background-color': warning, shape: 'triangle' } },
    { selector: 'node.critical', style: { 'background-color': error, shape: 'diamond' } },
    { selector: 'node.group', style: { shape: 'round-rectangle', 'text-background-opacity': 0.85 } },
    { selector: 'node.chosen', style: { 'outline-width': 5, 'outline-color': accent, 'outline-offset': 4, 'font-weight': 'bold' } },
    { selector: 'node.near', style: { 'text-background-opacity': 0.85 } },
    { selector: 'edge', style: { 'curve-style': 'straight', width: 3.5 } },
    { selector: 'edge.near', style: { 'curve-style': 'bezier', 'arrow-scale': 1.6 } },
    { selector: 'edge.near.healthy', style: line(accent) },
    { selector: 'edge.chosen', style: labeledEdge },
    { selector: '.near[fontSize], .group[fontSize]', style: { 'font-size': 'data(fontSize)' } },
  ];
  return [
    { selector: 'core', style: { 'active-bg-opacity': 0 } },
    { selector: '*', style: { 'overlay-opacity': 0 } },
    {
      selector: 'edge',
      style: {
        ...label, ...line(edge), width: 'data(size)', 'target-arrow-shape': 'triangle', 'arrow-scale': 0.9, color: muted, 'font-size': 13,
      },
    },
    ...(detailed ? cards : dots),
    {
      selector: 'edge.failing',
      style: { ...line(warning), color: cssVariable('warning'), 'line-style': 'dashed', 'line-dash-pattern': [2, 3] },
    },
    {
      selector: 'edge.critical',
      style: { ...line(error), color: cssVariable('error'), width: 4, 'line-style': 'dashed', 'line-dash-pattern': [3, 3] },
    },
    {
      selector: 'edge.denied',
      style: {
        ...line(error), color: cssVariable('error'), 'line-style': 'dashed', 'line-dash-pattern': [9, 5], 'target-arrow-shape': 'tee',
        'arrow-scale': 1.3, 'target-distance-from-node': 5,
      },
    },
    { selector: 'edge.failing, edge.critical, edge.denied', style: { 'font-weight': 'bold', 'z-index': 1 } },
    { selector: 'edge.chosen', style: { 'underlay-color': accent, 'underlay-opacity': 0.18, 'underlay-padding': 7 } },
    // A translucent label would let its own line show through.
    { selector: '.far', style: detailed ? { 'line-opacity': 0.35, color: edge } : { opacity: 0.2 } },
  ] as StylesheetJson;
}
