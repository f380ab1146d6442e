/* global document */
import { onContentUpdated } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import './diagrams.css';

/** Mermaid is large, so only a page with a diagram loads it. */
async function drawDiagrams() {
  const nodes = document.querySelectorAll('pre.mermaid:not([data-processed])');
  if (nodes.length === 0) return;
  const { default: mermaid } = await import('mermaid');
  mermaid.initialize({ startOnLoad: false, theme: 'neutral' });
  await mermaid.run({ nodes });
}

export default {
  extends: DefaultTheme,
  setup: () => onContentUpdated(drawDiagrams),
};
