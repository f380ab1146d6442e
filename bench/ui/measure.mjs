// Times the service map from the start of navigation, with an empty cache.   measure.mjs SERVER FEEDER_DLL
/* global document, requestAnimationFrame, MutationObserver */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { launchChromium } from '../../ui/tests/browser/chromium.js';

const [serverProgram, feederProgram] = process.argv.slice(2);
const sizes = (process.env.SERVICES || '500 5000').trim().split(/\s+/).map(Number);
const loads = Number(process.env.LOADS || 7);
if (![...sizes, loads].every((n) => Number.isInteger(n) && n > 0)) throw new Error('SERVICES and LOADS must be positive integers');

const children = [];
const folder = mkdtempSync(join(tmpdir(), 'konsul-bench-ui-'));
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

/** Starts a program, and returns the first truthy result of `ready`, which gets the output so far. */
async function start(program, args, ready) {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  children.push(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data));
  for (const deadline = Date.now() + 300_000; Date.now() < deadline && child.exitCode === null && !child.signalCode;) {
    const result = await ready(output).catch(() => null);
    if (result) return result;
    await setTimeout(100);
  }
  throw new Error(`${program} did not become ready:\n${output}`);
}

async function stopAll() {
  for (const child of children.splice(0).reverse()) if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function startMesh(services) {
  const data = mkdtempSync(join(folder, 'server-'));
  const portsFile = join(data, 'ports.json');
  const listeners = ['http', 'grpc', 'dns', 'raft'].flatMap((name) => [`--${name}-addr`, '127.0.0.1:0']);
  const options = ['--dev', '--data-dir', join(data, 'data'), '--ports-file', portsFile, ...listeners];
  const [http, grpc] = await start(serverProgram, options, async () => {
    const ports = JSON.parse(readFileSync(portsFile, 'utf8'));
    const addresses = [ports.http, ports.grpc].map((port) => `127.0.0.1:${port}`);
    return (await fetch(`http://${addresses[0]}/health/ready`)).ok && addresses;
  });
  await start('dotnet', [feederProgram, 'feed', http, grpc, String(services)], async (output) => output.includes('reporting for'));
  return `http://${http}`;
}

/** Runs in the page. Selects a node as soon as the map is drawn, so that the driver's round trips are not measured. */
function selectWhenDrawn(name) {
  const painted = () => new Promise((resolve) => requestAnimationFrame(() => globalThis.setTimeout(resolve)));
  globalThis.timings = (async () => {
    const drawn = await new Promise((resolve) => new PerformanceObserver((list) => {
      for (const mark of list.getEntriesByName('map drawn')) resolve(mark.startTime);
    }).observe({ type: 'mark' }));
    const shown = new Promise((resolve) => new MutationObserver(() => {
      if (document.querySelector('.map-panel .facts')) resolve();
    }).observe(document.body, { childList: true, subtree: true }));
    const input = document.querySelector('input[placeholder="Find a service"]');
    input.value = name;
    input.dispatchEvent(new Event('input', { bubbles: true }));
    await painted();
    input.form.requestSubmit();
    await shown;
    await painted();
    return { drawn, selected: performance.now() };
  })();
}

async function load(browser, server) {
  const page = await browser.newPage({ viewport: { width: 1400, height: 900 } });
  await page.addInitScript(selectWhenDrawn, 'svc-0000');
  await page.goto(`${server}/ui/map`, { waitUntil: 'commit' });
  const timings = await Promise.race([page.evaluate(() => globalThis.timings), setTimeout(60_000, null, { ref: false })]);
  if (!timings) throw new Error(`the map did not become usable:\n${await page.locator('body').innerText()}`);
  await page.close();
  return timings;
}

function spread(values) {
  const sorted = values.map(Math.round).sort((a, b) => a - b);
  const median = Math.round((sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2);
  return { median, text: `${median} ms (${sorted[0]}-${sorted.at(-1)})` };
}

const browser = await launchChromium();
console.log(`Chromium ${browser.version()}, headless, empty cache; median and range of ${loads} loads\n`);
console.log('| Services | Shown | Map drawn | Service selected | Goal | Met |\n|---|---|---|---|---|---|');
for (const services of sizes) {
  const server = await startMesh(services);
  const map = await (await fetch(`${server}/v1/mesh/traffic/map`)).json();
  await load(browser, server); // Warms up the server and the browser's processes.
  const samples = [];
  while (samples.length < loads) samples.push(await load(browser, server));
  await stopAll();

  const [drawn, selected] = ['drawn', 'selected'].map((name) => spread(samples.map((sample) => sample[name])));
  const shown = `${map.Nodes.length} ${map.Aggregated ? 'groups' : 'nodes'}, ${map.Edges.length} edges`;
  const goals = { 500: ['usable within 1,000 ms', selected.median <= 1000], 5000: ['aggregated', map.Aggregated] };
  const [goal, met] = goals[services] ?? [];
  console.log(`| ${[services, shown, drawn.text, selected.text, goal ?? '', goal ? (met ? 'yes' : 'no') : ''].join(' | ')} |`);
}
await browser.close();
