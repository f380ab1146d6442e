// Canaries, peerings, the map's edges and narrow screens. web also calls search, whose instances are tagged v1 and v2, and ledger in
// a second mesh. The tests share one tab and run in order.
import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { launchChromium } from './chromium.js';
import { api, call, eventually, observeTraffic, peerApi, server, token } from './mesh.js';
import { assertAccessible, clippedContent, countPixels, follow, openTab } from './tab.js';

const longName = `checkout${'x'.repeat(40)}`;
let browser, page, problems, rollout;

const role = (name, label) => page.getByRole(name, { name: label, exact: true });
const heading = (text) => page.getByRole('heading', { level: 1, name: text, exact: true }).waitFor();
const row = (table, hasText) => role('table', table).getByRole('row').filter({ hasText });
const shows = (text) => page.getByText(text).first().waitFor();
const chartCard = (title) => page.locator('.metric').filter({ has: role('heading', title) });
const status = async () => (await api(`mesh/rollout/${rollout.ID}`)).Status;
const exportTo = (Peer, Name) => ({ Kind: 'exported-services', Name: 'default', Services: [{ Name, Consumers: [{ Peer }] }] });

/** The stable subset consists of the instances with `stableTag`. */
const writeResolver = (stableTag) => api('config', 'PUT', {
  Kind: 'service-resolver', Name: 'search', DefaultSubset: 'v1', ConnectTimeout: '2m',
  Subsets: { v1: { Filter: `"${stableTag}" in Service.Tags` }, v2: { Filter: '"v2" in Service.Tags' } },
});

async function open(path, secret = token) {
  await page.evaluate((value) => sessionStorage.setItem('konsul.token', value), secret);
  await page.goto(`${server}/ui/${path}`);
}

async function startCanary() {
  await writeResolver('v1');
  const Canary = { Service: 'search', Stable: 'v1', Canary: 'v2', Steps: [25] };
  rollout = await eventually(() => api('mesh/rollouts', 'POST', { Canary, Duration: '30m' }));
  await open(`rollouts/rollout?id=${rollout.ID}`);
}

/** Changes the server's responses to a path. */
const editResponses = (path, edit) => page.route((url) => url.pathname.startsWith(path), async (route) => {
  const response = await fetch(route.request().url(), { headers: { 'X-Consul-Token': token } });
  await route.fulfill({ json: edit(await response.json()) });
});

/** Shows a map of one-letter services. `edges` gives each edge's share of errors, as in { ab: 0.5 }. */
async function mockMap(names, edges) {
  const stats = (Requests, share) => ({
    Requests, Errors: Requests * share, Denied: 0, RequestsPerSecond: Requests / 60, SuccessRate: Requests ? 1 - share : null,
    Connections: 0, OpenConnections: 0, LatencyP99Ms: null, Flags: {},
  });
  const Nodes = [...names].map((ID) => ({ ID, Label: ID, Kind: 'service', Services: 1, Health: 'passing', Stats: stats(0, 0) }));
  const Edges = Object.entries(edges).map(([[Source, Destination], share]) => ({ Source, Destination, Stats: stats(100, share) }));
  await editResponses('/v1/mesh/traffic/map', (map) => ({ ...map, Nodes, Edges }));
  return page.getByRole('img', { name: new RegExp(`^Map of ${Nodes.length} nodes and ${Edges.length} edges?`) });
}

before(async () => {
  browser = await launchChromium();
  ({ page, problems } = await openTab(browser));
  await page.goto(`${server}/ui/`);
  await api('config', 'PUT', { Kind: 'service-defaults', Name: 'search', Protocol: 'http' });
  await api('config', 'PUT', {
    Kind: 'service-intentions', Name: 'search', Sources: [{ Name: 'web', Action: 'allow' }, { Name: 'job', Peer: 'east', Action: 'allow' }],
  });
  await api('config', 'PUT', exportTo('east', 'search'));
  await peerApi('config', 'PUT', { Kind: 'service-defaults', Name: 'ledger', Protocol: 'http' });
  await peerApi('config', 'PUT', exportTo('west', 'ledger'));
  await eventually(async () => {
    const { PeeringToken } = await peerApi('peering/token', 'POST', { PeerName: 'west' });
    await api('peering/establish', 'POST', { PeerName: 'east', PeeringToken });
  });
  await api('peering/token', 'POST', { PeerName: 'north' });
  await observeTraffic();
});
afterEach(async () => {
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  assert.deepEqual(problems.splice(0), []);
});
after(() => browser?.close());

test('a peering lists its state and services', async () => {
  await open('peerings');
  await row('Peerings', 'north').getByText('Pending').waitFor();
  await row('Peerings', 'Active').getByRole('link', { name: 'east' }).click();
  await row('Exported services', 'search').getByText('2 of 2 healthy').waitFor();
  await row('Imported services', '1 of 1 healthy').getByRole('link', { name: 'ledger@east' }).waitFor();
  await assertAccessible(page);
  await follow(page, 'intentions');
  await role('link', 'job@east').waitFor();
});

test('an imported service shows the peer’s instances, also while it is idle', async () => {
  await open('services/ledger@east?tab=instances');
  await page.locator('.page-summary').getByText('1 of 1 healthy').waitFor();
  await row('Instances', 'ledger').waitFor();
  await role('link', 'In the peer east').click();
  await heading('east');
});

test('the overview’s success rate counts failed calls to a peer, as its chart does', async () => {
  await eventually(async () => assert.equal(await call('ledger', 'POST'), 500));
  await eventually(async () => {
    await call('ledger', 'POST');
    const { Edges } = await api('mesh/traffic/edges?to=ledger@east&window=5m');
    assert.ok(Edges.some(({ Stats }) => Stats.Errors > 20));
  });
  await open('?window=5m');
  const card = chartCard('Success rate');
  await card.getByRole('img', { name: 'Success rate over time' }).waitFor();
  assert.match(await card.locator('.metric-value').innerText(), /^\d?\d\.\d%/);
});

test('a canary is charted against the stable subset', async () => {
  await startCanary();
  const requests = async (subset) => (await api(`mesh/traffic/series?to=search&subset=${subset}&window=5m`)).Total.Requests;
  await eventually(async () => {
    await Promise.all(Array.from({ length: 10 }, () => call('search')));
    assert.ok(await requests('v2') > 20 && await requests('v1') > 2 * await requests('v2'));
  });
  await eventually(async () => {
    await Promise.all(Array.from({ length: 10 }, () => call('search')));
    const [canary, stable] = (await chartCard('Requests per second').locator('.metric-value').innerText()).match(/[\d.]+/g).map(Number);
    assert.ok(canary > 0 && stable > 2 * canary, `${canary} against ${stable}`);
    const plot = role('img', 'Requests per second of canary and stable over time');
    for (const color of ['--violet', '--teal']) assert.ok(await countPixels(plot, color) > 0, `no line in ${color}`);
  });
  await assertAccessible(page);
});

test('evidence of any metric is shown as text', async () => {
  const Evidence = [{ Metric: 'cold-starts', Regressed: true, Message: 'Of the calls on GET /`x`, 9% waited.' }];
  await editResponses('/v1/mesh/rollout/', (running) => ({ ...running, Evidence }));
  await page.reload();
  await page.locator('.finding').filter({ hasText: 'Cold starts' }).getByText(Evidence[0].Message).waitFor();
});

test('a reader is refused an abort, and a cancelled one changes nothing', async () => {
  await api('acl/policy', 'PUT', { Name: 'reader', Rules: 'service_prefix "" { policy = "read" }' });
  await open(`rollouts/rollout?id=${rollout.ID}`, (await api('acl/token', 'PUT', { Policies: [{ Name: 'reader' }] })).SecretID);
  await role('button', 'Abort').click();
  await role('button', 'Abort rollout').click();
  await page.getByRole('dialog').getByRole('alert').filter({ hasText: 'Permission denied' }).waitFor();
  await assertAccessible(page);

  await open(`rollouts/rollout?id=${rollout.ID}`);
  await role('button', 'Abort').press('Enter');
  await role('button', 'Cancel').and(page.locator(':focus')).press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  assert.equal(await status(), 'running');
});

test('an abort shows the server’s warning, and the history does not offer the undone revision', async () => {
  await writeResolver('retired');
  await role('button', 'Abort').click();
  await role('button', 'Abort rollout').click();
  await page.getByRole('status').getByText('subset v1 of search, which has no healthy instance').waitFor();
  assert.equal(await status(), 'aborted');
  assert.equal(await page.getByRole('button', { name: /Abort|Promote/ }).count(), 0);

  await role('link', 'service-splitter search').click();
  const undone = page.getByRole('listitem').filter({ hasText: 'Undone' }).getByRole('link', { name: 'Revision 1' });
  await undone.waitFor();
  assert.equal(await page.getByRole('button', { name: /^Roll back/ }).count(), 0);
  await undone.click();
  await role('button', 'Roll back to revision 1').click();
  await page.getByRole('dialog').getByText('A rollout undid this revision').waitFor();
});

test('a rollout that ends during the confirmation is left alone', async () => {
  await startCanary();
  await role('button', 'Promote').click();
  await api(`mesh/rollout/${rollout.ID}?action=abort`, 'POST');
  await role('button', 'Promote rollout').click();
  await page.getByRole('alert').filter({ hasText: 'Nothing was changed' }).getByText('has ended: aborted').waitFor();
});

test('a promotion sends all calls to the canary', async () => {
  await startCanary();
  await role('button', 'Promote').click();
  await role('button', 'Promote rollout').click();
  await page.getByText('Promoted', { exact: true }).waitFor();
  const { Splits } = await api('config/service-splitter/search');
  assert.deepEqual(Splits.map(({ ServiceSubset, Weight }) => [ServiceSubset, Weight]), [['v2', 100]]);
});

test('a held version is charted, aborted, retried, and promoted after its rejection', async () => {
  const version = '<b>2.0</b>&`x`';
  const register = (Node, Meta, Checks) => api('catalog/register', 'PUT', {
    Node, Address: '127.0.0.1', Service: { Service: 'cart', Port: 1, Connect: { Native: true }, Meta }, Checks,
  });
  const Output = 'The instance is held until its version has passed its trial';
  const hold = { Name: 'Hold', ServiceID: 'cart', Status: 'critical', Output };
  const state = async () => (await api('mesh/versions?service=cart'))[0].State;
  await register('cart-old', {}, []);
  await register('cart-new', { 'konsul-version': version, 'konsul-guard': '30m' }, [hold]);
  await eventually(async () => assert.equal(await state(), 'trial'));

  await open('services/cart?tab=instances');
  await row('Instances', 'cart-new').getByText('Held', { exact: true }).waitFor();
  await open('rollouts');
  await role('link', `cart: version ${version}`).click();
  await shows('On trial');
  await chartCard('Error rate').getByText('held ·').waitFor();
  await assertAccessible(page);

  await role('button', 'Abort').click();
  await role('button', 'Abort version').click();
  await page.getByText('Rejected', { exact: true }).waitFor();
  assert.equal(await role('button', 'Abort').count(), 0);
  await role('button', 'Retry').click();
  await role('button', 'Retry version').click();
  await shows('On trial');
  await role('button', 'Abort').click();
  await role('button', 'Abort version').click();
  await api('catalog/deregister', 'PUT', { Node: 'cart-old' });
  await shows('takes the calls because no other instance serves');
  await role('button', 'Promote').click();
  await page.getByRole('dialog').getByText('This version was rejected').waitFor();
  await role('button', 'Promote version').click();
  await page.getByText('Released', { exact: true }).waitFor();
  assert.equal(await state(), 'released');
  for (const Node of ['cart-old', 'cart-new']) await api('catalog/deregister', 'PUT', { Node });
});

test('an edge is amber for a few errors, and red for many', async () => {
  for (const [share, color, other] of [[0.02, '--warning-solid', '--error-solid'], [1, '--error-solid', '--warning-solid']]) {
    const graph = await mockMap('ab', { ab: share });
    await open('map');
    await eventually(async () => assert.ok(await countPixels(graph, color) > 20, `${share} is not drawn in ${color}`));
    assert.equal(await countPixels(graph, other), 0);
  }
});

test('no card covers a label, also of an edge that appears later', async () => {
  const assertUncovered = async (graph) => {
    await eventually(async () => assert.ok(await countPixels(graph, '--warning') > 20, 'no label is drawn'));
    for (const card of await page.locator('.node').all()) {
      assert.equal(await countPixels(graph, '--warning', await card.boundingBox()), 0, await card.innerText());
    }
  };
  // The layout outlives a refresh, and has b halfway between a and c: first idle, then busy.
  for (const later of [{ ac: 0.05 }, { ab: 0, bc: 0, ac: 0.05 }]) {
    const first = await mockMap('abcxyz', { ab: 0, bc: 0 });
    await open('map');
    await first.waitFor();
    await assertUncovered(await mockMap('abcxyz', later));
  }
});

test('no page is clipped at 390 px', async () => {
  await api('catalog/register', 'PUT', {
    Node: longName, Address: '127.0.0.1', Service: { Service: longName, Port: 80, Tags: [longName] },
    Checks: [{ Name: longName, ServiceID: longName, Status: 'critical', Output: longName }],
  });
  await api('config', 'PUT', { Kind: 'service-intentions', Name: longName, Sources: [{ Name: longName, Action: 'deny' }] });
  await api(`kv/${longName}`, 'PUT', longName);
  await page.setViewportSize({ width: 390, height: 800 });
  await open('?window=15m');
  await heading('Overview');

  const sections = await role('navigation', 'Main').getByRole('listitem').getByRole('link')
    .evaluateAll((links) => links.map((link) => link.pathname.slice('/ui/'.length)));
  const tabs = ['traffic', 'instances', 'intentions', 'routing', 'explain&source=web'];
  const details = [
    'map?view=table', 'map?node=web', 'intentions/suggest', `intentions/edit?destination=${longName}`, `kv?key=${longName}`,
    `config/entry?kind=service-intentions&name=${longName}`, 'config/entry?kind=service-resolver&name=search',
    `rollouts/rollout?id=${rollout.ID}`, `nodes/node?name=${longName}`, 'peerings/peering?name=east', 'services/web',
    'services/ledger@east', ...['search', longName].flatMap((service) => tabs.map((tab) => `services/${service}?tab=${tab}`)),
  ];
  const clipped = [];
  const check = async (name) => clipped.push(...(await clippedContent(page)).map((what) => `${name}: ${what}`));
  for (const path of [...sections, ...details]) {
    await follow(page, 'nowhere');
    await heading('Page not found');
    await follow(page, `${path}${path.includes('?') ? '&' : '?'}window=15m`);
    await role('heading', 'Page not found').waitFor({ state: 'detached' });
    await page.locator('.skeleton').first().waitFor({ state: 'detached' });
    await page.evaluate(async () => {
      for (const folded of document.querySelectorAll('main details')) folded.open = true;
      // The tables notice their new size in one frame, and adapt in the next.
      for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
    });
    await check(path);
  }

  await follow(page, 'services/api?tab=tap');
  await role('button', 'Start').click();
  await eventually(async () => {
    await call('api');
    assert.ok(await row('Tapped requests', '/orders').count() > 0, 'no request was tapped');
  });
  await check('a tap');
  await assertAccessible(page);

  await follow(page, 'intentions/edit?destination=api');
  await role('group', 'Source web').getByRole('button', { name: 'Deny' }).click();
  await role('button', 'Rehearse').click();
  await role('table', 'Changed calls').waitFor();
  await check('a rehearsal');
  assert.deepEqual(clipped, []);
});
