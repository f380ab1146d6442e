// Bundles src/ into dist/: index.html, and assets/ with a content hash in every name. --watch rebuilds on each change.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as esbuild from 'esbuild';

process.chdir(fileURLToPath(new URL('.', import.meta.url)));
const base = '/ui/assets';

function writeAsset(name, extension, content) {
  const file = `${name}-${createHash('sha256').update(content).digest('hex').slice(0, 8)}.${extension}`;
  writeFileSync(join('dist/assets', file), content);
  return `${base}/${file}`;
}

/** The license of every package that contributed to the bundle. */
function licenses(inputs) {
  const folders = Object.keys(inputs).flatMap((input) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0] ?? []);
  return [...new Set(folders)].sort().map((folder) => {
    const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
    if (!file) throw new Error(`${name} is bundled but has no license file`);
    return `${name} ${version}\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
  }).join(`\n${'-'.repeat(80)}\n\n`);
}

function writePage({ inputs, outputs }) {
  const [script, main] = Object.entries(outputs).find(([, output]) => output.entryPoint === 'src/main.tsx');
  const url = (path) => `${base}/${basename(path)}`;
  const shared = main.imports.filter((chunk) => chunk.kind === 'import-statement');
  const head = [
    `<link rel="icon" href="${writeAsset('icon', 'svg', readFileSync('src/icon.svg'))}">`,
    `<link rel="license" href="${writeAsset('licenses', 'txt', licenses(inputs))}">`,
    `<link rel="stylesheet" href="${url(main.cssBundle)}">`,
    ...shared.map((chunk) => `<link rel="modulepreload" href="${url(chunk.path)}">`),
    `<script type="module" src="${url(script)}"></script>`,
  ];
  writeFileSync('dist/index.html', readFileSync('src/index.html', 'utf8').replace('<!-- assets -->', head.join('\n    ')));
}

const page = {
  name: 'page',
  setup(build) {
    build.onStart(() => rmSync('dist/assets', { recursive: true, force: true }));
    build.onEnd((result) => result.metafile && writePage(result.metafile));
  },
};

const options = {
  entryPoints: ['src/main.tsx'],
  outdir: 'dist/assets',
  publicPath: base,
  entryNames: '[name]-[hash]',
  loader: { '.woff2': 'file' },
  target: ['chrome114', 'firefox121', 'safari17'],
  format: 'esm',
  bundle: true,
  splitting: true,
  minify: true,
  metafile: true,
  logLevel: 'warning',
  plugins: [page],
};

if (process.argv.includes('--watch')) await (await esbuild.context(options)).watch();
else await esbuild.build(options);
