// Changes, rollouts, nodes and datacenters. The mesh has a secondary, dc2. The tests share one tab and run in order.
import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { launchChromium } from './chromium.js';
import { api, call, eventually, observeTraffic, server, token } from './mesh.js';
import { assertAccessible, follow, openTab } from './tab.js';

const markup = '<img src=x onerror=alert(1)>"\'&amp;';
const longNode = `rack_1.${'n'.repeat(56)}`;
const cart = 'config/entry?kind=service-resolver&name=shop/cart';
let browser, page, problems, rollout;

const role = (name, label) => page.getByRole(name, { name: label, exact: true });
const heading = (text) => page.getByRole('heading', { level: 1, name: text, exact: true }).waitFor();
const row = (table, hasText) => role('table', table).getByRole('row').filter({ hasText });
const shows = (text) => page.getByText(text).first().waitFor();
const section = (name) => role('navigation', 'Main').getByRole('link', { name, exact: true }).click();
const writeCart = (ConnectTimeout, Meta) => api(`config?revision-name=${encodeURIComponent(markup + ConnectTimeout)}`, 'PUT',
  { Kind: 'service-resolver', Name: 'cart', Namespace: 'shop', ConnectTimeout, Meta });
const cartTimeout = async () => (await api('config/service-resolver/cart?ns=shop'))?.ConnectTimeout;

async function open(path, secret = token) {
  await page.evaluate((value) => sessionStorage.setItem('konsul.token', value), secret);
  await page.goto(`${server}/ui/${path}`);
}

before(async () => {
  browser = await launchChromium();
  ({ page, problems } = await openTab(browser));
  await page.goto(`${server}/ui/`);
  await observeTraffic();
});
afterEach(async () => {
  await page.unrouteAll();
  assert.deepEqual(problems.splice(0), []);
});
after(() => browser?.close());

test('a reverted rollout shows its evidence, and links to the restored entry', async () => {
  const calls = () => Promise.all(Array.from({ length: 20 }, () => call('api')));
  await eventually(async () => {
    await calls();
    assert.ok((await api('mesh/traffic/services?service=api&window=5m')).Services[0].Stats.Requests > 200);
  });
  const Routes = [{ Match: { HTTP: { PathPrefix: '/' } }, Fault: { AbortPercent: 100, AbortStatus: 503 } }];
  rollout = await api('mesh/rollouts', 'POST',
    { RevisionName: markup, Duration: '10m', Entries: [{ Kind: 'service-router', Name: 'api', Routes }] });
  await open('rollouts');
  await row('Rollouts', 'Running').waitFor();
  await eventually(async () => {
    await calls();
    rollout = await api(`mesh/rollout/${rollout.ID}`);
    assert.equal(rollout.Status, 'reverted');
  });
  await role('link', 'service-router api').click();
  await page.locator('.finding').getByText(rollout.Evidence[0].Message).waitFor();
  await page.getByRole('listitem').filter({ hasText: 'Restored' }).getByRole('link').click();
  await role('group', 'Differences').locator('del').getByText('Abort').waitFor();
  await role('link', 'Rollout').first().click();
  await heading('service-router api');
});

test('traffic is broken down by route, status and instance', async () => {
  await eventually(async () => assert.equal(await call('api', 'POST'), 500));
  await open('services/api?window=15m');
  await row('Calls by route', 'POST /orders').getByText('0%', { exact: true }).first().waitFor();
  await role('button', 'Status').click();
  await row('Calls by status', /^500/).first().waitFor();
  await role('button', 'Instance').click();
  await role('combobox', 'Caller').selectOption('web');
  await page.reload();
  await row('Calls by instance', /^api/).first().waitFor();
  await follow(page, 'services/api?window=15m&by=status&from=billing');
  await shows('No calls were reported by status');
});

test('a chart marks a change with its entry, author and time', async () => {
  await api('config', 'PUT', { Kind: 'service-resolver', Name: 'api', ConnectTimeout: '3m' });
  await writeCart('1s');
  const { Description } = await api('acl/token/self');
  await open('services/api?window=15m');
  await page.locator('.changes summary').press('Enter');
  await row('Changes', 'service-resolver api').first().waitFor();
  assert.equal(await row('Changes', 'cart').count(), 0);
  const mark = page.locator('.mark').first();
  await eventually(async () => {
    await mark.hover();
    const [tip] = await page.locator('.mark-tip:visible').allInnerTexts();
    assert.match(tip, new RegExp(`^service-resolver api\\s+[\\d:]{8} · Updated by ${Description}`));
  });
  await mark.click();
  await role('group', 'Differences').locator('ins').getByText('3m').waitFor();
});

test('a rollback never overwrites an edit made during its confirmation', async () => {
  await writeCart('2s');
  await open(cart);
  const start = role('button', 'Roll back to revision 1');
  await start.press('Enter');
  await role('button', 'Cancel').and(page.locator(':focus')).press('Escape');
  await start.and(page.locator(':focus')).press('Enter');
  await page.getByRole('dialog').locator('del').getByText('"2s"').waitFor();
  await writeCart('3s');
  await shows('Content of revision 3');
  await role('button', 'Roll back').click();
  await shows('Nothing was written');
  await assertAccessible(page);
  assert.equal(await cartTimeout(), '3s');

  await role('button', 'Cancel').click();
  await role('link', 'Revision 1').click();
  await start.click();
  await role('button', 'Roll back').click();
  await shows('Content of revision 4');
  assert.equal(await cartTimeout(), '1s');
  await page.getByLabel('Compare with').selectOption('1');
  await shows('The revisions are identical');
});

test('a deleted entry is listed and can be restored, with a warning if Kubernetes managed it', async () => {
  await writeCart('5s', { 'konsul.io/datacenter': 'dc1', 'konsul.io/resource': markup });
  await api('config/service-resolver/cart?ns=shop', 'DELETE');
  await open('config?ns=shop');
  await row('Config entries', 'Deleted').waitFor();
  assert.deepEqual(await role('table', 'Config entries').getByRole('link').allInnerTexts(), ['shop/cart']);
  await role('link', 'shop/cart').click();
  await role('button', 'Roll back to revision 5').click();
  await page.getByRole('dialog').getByText('Managed by Kubernetes').waitFor();
  await role('button', 'Roll back').click();
  await shows('Revision 5 was restored');
  assert.equal(await cartTimeout(), '5s');
});

test('entries with wildcards or no namespace open from the list', async () => {
  await api('config', 'PUT', { Kind: 'proxy-defaults', Name: 'global' });
  for (const Namespace of ['shop', '*']) {
    await api('config', 'PUT', { Kind: 'service-intentions', Name: '*', Namespace, Sources: [{ Name: 'job', Action: 'deny' }] });
  }
  await open('config?ns=shop');
  for (const name of ['global', 'shop/*', '*/*']) {
    await role('link', name).click();
    await shows('Content of revision 1');
    await page.goBack();
  }
});

test('nodes are paged with the unhealthy first, and show their checks and services', async () => {
  await api('txn', 'PUT', Array.from({ length: 60 }, (_, n) => ({ Node: { Verb: 'set', Node: { Node: `0${n}`, Address: '127.0.0.1' } } })));
  await api('catalog/register?ns=shop', 'PUT', {
    Node: longNode, Address: '127.0.0.1', NodeMeta: { rack: markup }, Service: { ID: 'cart-1', Service: 'cart', Port: 80 },
    Checks: [{ Name: 'Disk space', Status: 'warning' }, { Name: 'Ready', ServiceID: 'cart-1', Status: 'critical', Output: markup }],
  });
  await open('nodes');
  await shows(/^1–50 of 6\d$/);
  await row('Nodes', '2 failing checks').getByRole('link').click();
  await heading(longNode);
  await row('Services', 'shop/cart').getByText(markup).waitFor();
  await shows('Disk space');
});

test('the datacenter applies to every page, request and edit, and survives a reload', async () => {
  await eventually(() => api('catalog/register?dc=dc2', 'PUT', { Node: 'far', Address: '127.0.0.1', Service: { Service: 'remote' } }));
  await open('nodes');
  await role('link', longNode).waitFor();
  await role('combobox', 'Datacenter').selectOption('dc2');
  await role('link', 'far').waitFor();
  await page.keyboard.press('/');
  await role('combobox', 'Search services and pages').fill('remo');
  await page.getByRole('option', { name: 'remote' }).click();

  const local = new Set();
  const record = (request) => {
    const { pathname, searchParams } = new URL(request.url());
    if (pathname.startsWith('/v1/') && searchParams.get('dc') !== 'dc2') local.add(pathname);
  };
  page.on('request', record);
  await page.reload();
  await heading('remote');
  for (const name of await role('navigation', 'Main').getByRole('listitem').allInnerTexts()) {
    await section(name);
    await heading(name);
    await page.locator('.skeleton').first().waitFor({ state: 'detached' });
    assert.deepEqual(await page.locator('[role=alert], a:not([href*="dc=dc2"])').allInnerTexts(), [], name);
  }
  await section('Key/value');
  await shows('konsulctl --dc dc2 kv set');
  await role('link', 'New key').click();
  await role('textbox', 'Key').fill('where');
  await role('button', 'Create').click();
  await role('heading', 'where').waitFor();
  page.off('request', record);
  assert.deepEqual([...local].sort(), ['/v1/acl/token/self', '/v1/catalog/datacenters']);
  assert.deepEqual([await api('kv/where?keys'), await api('kv/where?keys&dc=dc2')], [null, ['where']]);

  await page.getByLabel('Value').fill('unsaved');
  await page.evaluate(() => void (window.confirm = () => false));
  await role('combobox', 'Datacenter').selectOption('dc1');
  assert.equal(await role('combobox', 'Datacenter').inputValue(), 'dc2');
  await role('button', 'Save').click();
  await page.getByText('Saved', { exact: true }).waitFor();
});

test('an intention can be edited and rolled back in a secondary, whose indexes differ', async () => {
  const description = async () => (await api('config/service-intentions/api')).Sources[0].Description;
  await eventually(async () => assert.ok(await api('config/service-intentions/api?dc=dc2')));
  await open('intentions/edit?destination=api&dc=dc2');
  await page.getByLabel('Description').fill('from dc2');
  await role('button', 'Rehearse').click();
  await role('button', 'Apply').click();
  await shows('The change was applied.');
  assert.equal(await description(), 'from dc2');
  await follow(page, 'config/entry?kind=service-intentions&name=api&dc=dc2');
  await role('button', 'Roll back to revision 1').click();
  await role('button', 'Roll back').click();
  await shows('Revision 1 was restored');
  assert.ok(!(await description()));
});

test('an intention that changed since it was loaded is not overwritten', async () => {
  await open('intentions/edit?destination=api&dc=dc2');
  await page.getByLabel('Description').fill('mine');
  await api('connect/intentions/exact?source=web&destination=api', 'PUT', { Action: 'allow', Description: 'theirs' });
  await role('button', 'Rehearse').click();
  await role('button', 'Apply').click();
  await shows('have changed since they were loaded');
  await page.evaluate(() => void (window.confirm = () => true));
  await section('Intentions');
  await shows('theirs');
});

test('the user can leave a datacenter that is unreachable or does not know the token', async () => {
  const { SecretID } = await api('acl/token', 'PUT', { Local: true, ServiceIdentities: [{ ServiceName: 'web' }] });
  await open('nodes?dc=gone', SecretID);
  await shows('Cannot reach the datacenter');
  await role('combobox', 'Datacenter').selectOption('dc2');
  await shows('Your token is not valid in the datacenter');
  await role('combobox', 'Datacenter').selectOption('dc1');
  await role('link', longNode).waitFor();
});

test('a read-only token gets partial lists, and neither routes nor rollbacks', async () => {
  await api('acl/policy', 'PUT', { Name: 'reader', Rules: 'service "api" { policy = "read" }' });
  await open('config', (await api('acl/token', 'PUT', { Policies: [{ Name: 'reader' }] })).SecretID);
  await shows('This list omits');
  assert.equal(await row('Config entries', /billing|cart/).count(), 0);
  await row('Config entries', 'service-resolver').getByRole('link').click();
  await shows(/Updated by token \w{8}/);
  await role('button', 'Roll back to revision 1').click();
  await role('button', 'Roll back').click();
  await page.getByRole('dialog').getByRole('alert').filter({ hasText: 'Permission denied' }).waitFor();
  for (const [path, text] of [['nodes', 'This list omits'], [cart, 'Permission denied'], ['services/api', 'Routes show paths']]) {
    await follow(page, path);
    await shows(text);
  }
});

test('the pages pass axe and fit the window, also when it is dark and narrow', async () => {
  const pages = {
    'services/api?window=15m': 'api', config: 'Config entries', [`${cart}&revision=2`]: 'shop/cart', rollouts: 'Rollouts',
    [`rollouts/rollout?id=${rollout.ID}`]: 'service-router api', nodes: 'Nodes',
    [`nodes/node?name=${longNode}`]: longNode,
  };
  await open('proxies');
  for (const [colorScheme, width, rules] of [['light', 1280], ['dark', 360, ['color-contrast', 'link-in-text-block']]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await page.locator(`[data-theme=${colorScheme}]`).waitFor();
    for (const [path, title] of Object.entries(pages)) {
      await follow(page, path);
      await heading(title);
      await assertAccessible(page, rules);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, path);
      assert.equal(await page.locator('body img').count(), 0);
    }
  }
});
