import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { href } from '../lib/router';

interface PageProps {
  title: string;
  parent?: { label: string; path: string };
  summary?: ComponentChildren;
  actions?: ComponentChildren;
  class?: string;
  children: ComponentChildren;
}

export function Page({ title, parent, summary, actions, class: variant = '', children }: PageProps) {
  useLayoutEffect(() => void (document.title = `${title} · Konsul Mesh`), [title]);
  return (
    <div class={`page ${variant}`}>
      <div class="page-header">
        <div>
          <div class="page-title">{parent && <a href={href(parent.path)}>{parent.label}</a>}<h1>{title}</h1></div>
          {summary && <div class="page-summary">{summary}</div>}
        </div>
        {actions && <div class="actions">{actions}</div>}
      </div>
      {children}
    </div>
  );
}

export function Card({ title, actions, children }: { title: string; actions?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      <div class="card-header"><h2>{title}</h2>{actions && <div class="actions">{actions}</div>}</div>
      {children}
    </section>
  );
}

/** Labeled values. Those that are false or undefined are left out. */
export function Facts({ facts }: { facts: Record<string, ComponentChildren> }) {
  const shown = Object.entries(facts).filter(([, value]) => value !== false && value !== undefined);
  return <dl class="facts">{shown.map(([label, value]) => <div key={label}><dt>{label}</dt><dd>{value}</dd></div>)}</dl>;
}
