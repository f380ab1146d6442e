// Copies the manual into the folder that VitePress builds: node stage.mjs REPOSITORY PAGES
// It starts at the README and follows the links, so the site has every page and file that a reader can reach, and nothing else.
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const [repository, pages] = process.argv.slice(2);
const relativeLink = /\]\(([\w./-]+)(?=[#)])/g;
const staged = new Set();

function destination(...parts) {
  const file = path.join(pages, ...parts);
  mkdirSync(path.dirname(file), { recursive: true });
  return file;
}

/** Returns what must be appended to a page's link to this target. */
function stageTarget(page, target) {
  const file = path.join(path.dirname(page), target);
  if (!existsSync(path.join(repository, file))) {
    console.error(`${page}: the link to ${target} leads to no file`);
    process.exitCode = 1;
    return '';
  }

  const extension = path.extname(file);
  if (extension === '.md') {
    stagePage(file);
    return '';
  }

  // VitePress bundles the images beside the pages, and copies the folder "public" as it is. Browsers show a source file only as text.
  const isImage = extension === '.png' || extension === '.svg';
  const suffix = isImage || extension === '.json' ? '' : '.txt';
  copyFileSync(path.join(repository, file), destination(isImage ? '' : 'public', file + suffix));
  return suffix;
}

function stagePage(page) {
  if (staged.has(page)) return;
  staged.add(page);
  const markdown = readFileSync(path.join(repository, page), 'utf8')
    .replace(/^<!--.*-->\n/gm, '')
    .replace(relativeLink, (link, target) => link + stageTarget(page, target));
  writeFileSync(destination(page), markdown);
}

rmSync(pages, { recursive: true, force: true });
stagePage('README.md');
copyFileSync(path.join(pages, 'README.md'), path.join(pages, 'index.md'));
