import { readFileSync } from 'node:fs';
import path from 'node:path';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';

/** The sidebar is the manual's index: each heading of docs/README.md is a group, and each item of its list is a page. */
function sidebar() {
  const index = readFileSync(new URL('../pages/docs/README.md', import.meta.url), 'utf8');
  return index.split(/^## /m).slice(1).map((section, position) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: position > 0,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\.md\)/gm)]
      .map(([, text, page]) => ({ text, link: path.posix.join('/docs', page) })),
  }));
}

/** Makes pages read as they do on GitHub, where braces are text and a mermaid block is a diagram. */
function renderAsOnGitHub(markdown) {
  const { rules } = markdown.renderer;
  const { fence, text, code_inline: inlineCode } = rules;
  const withoutTemplates = (rule) => (...args) => rule(...args).replaceAll('{{', '&#123;&#123;');
  rules.text = withoutTemplates(text);
  rules.code_inline = withoutTemplates(inlineCode);
  rules.fence = (tokens, index, ...rest) => {
    const { info, content } = tokens[index];
    if (info.trim() !== 'mermaid') return fence(tokens, index, ...rest);
    return `<pre class="mermaid" v-pre>${markdown.utils.escapeHtml(content)}</pre>`;
  };

  // An indented block is code like a fenced one.
  rules.code_block = rules.fence;
}

export default defineConfig({
  title: 'Konsul Mesh',
  description: 'A service mesh for VMs and Kubernetes, written in C#.',
  base: process.env.BASE || '/',
  srcDir: 'pages',
  ignoreDeadLinks: 'localhostLinks',
  markdown: { html: false, attrs: { disable: true }, anchor: { slugify: (title) => slug(title) }, config: renderAsOnGitHub },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/README' },
      { text: 'Tutorial', link: '/docs/tutorial' },
      { text: 'Changelog', link: '/CHANGELOG' },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: { provider: 'local' },
  },
  vite: { logLevel: 'error' },
});
