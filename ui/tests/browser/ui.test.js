// The tests share one tab and run in order. The first signs in, and the last two change the mesh and the token.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, afterEach, before, test } from 'node:test';
import { launchChromium } from './chromium.js';
import { api, call, eventually, observeTraffic, server, token } from './mesh.js';
import { assertAccessible, countPixels, follow, openTab } from './tab.js';

const markup = '<img src=x onerror=alert(1)>"\'&amp;';
let browser, page, problems, traffic;

const role = (name, label) => page.getByRole(name, { name: label, exact: true });
const heading = (text) => page.getByRole('heading', { level: 1, name: text, exact: true }).waitFor();
const hasFocus = (locator) => locator.and(page.locator(':focus')).waitFor();

async function signIn(secret) {
  await page.getByLabel('ACL token').fill(secret);
  await page.keyboard.press('Enter');
}

before(async () => {
  traffic = observeTraffic();
  browser = await launchChromium();
  ({ page, problems } = await openTab(browser));
});
afterEach(() => assert.deepEqual(problems.splice(0), []));
after(() => browser?.close());

test('a deep link asks for a token, rejects a wrong one, and survives a reload', async () => {
  const link = `${server}/ui/services/api?tab=instances&window=15m`;
  const policy = (await page.goto(link)).headers()['content-security-policy'];
  assert.match(policy, /default-src 'none'/);
  assert.doesNotMatch(policy, /unsafe|\*/);

  await signIn(randomUUID());
  await page.getByRole('alert').getByText('does not know this token').waitFor();
  await assertAccessible(page);
  await signIn(token);
  await heading('api');

  await page.reload();
  await heading('api');
  assert.equal(page.url(), link);
  assert.equal(await role('link', 'Instances').getAttribute('aria-current'), 'page');
  assert.equal(await page.getByLabel('Time window').inputValue(), '15m');
  assert.deepEqual(await page.evaluate(() => [document.cookie, localStorage.length]), ['', 0]);
});

test('hostile keys and values stay text through create, edit and delete', async () => {
  await follow(page, 'kv');
  await page.getByText('No keys here').waitFor();
  const key = `a b/${markup}/ключ?#%2F+🙂`;
  const value = `</textarea><script>alert(1)</script>\n${markup} \\ 日本語`;
  const stored = () => api(`kv/${key.split('/').map(encodeURIComponent).join('/')}`);
  await role('link', 'New key').click();
  await role('textbox', 'Key').fill(key);
  await page.getByLabel('Value').fill(value);
  await role('button', 'Create').click();
  await role('heading', key).waitFor();

  await page.reload();
  await role('navigation', 'Folder').getByText(markup).waitFor();
  assert.equal(await page.getByLabel('Value').inputValue(), value);
  await page.getByLabel('Value').fill(`${value}!`);
  await role('button', 'Save').click();
  await page.getByText('Saved').waitFor();
  assert.deepEqual((await stored()).map(({ Key, Value }) => [Key, Buffer.from(Value, 'base64').toString()]), [[key, `${value}!`]]);

  await role('button', 'Delete').click();
  await page.getByRole('dialog').getByText(key).waitFor();
  assert.equal(await page.locator('body img, main script').count(), 0);
  await role('button', 'Delete key').click();
  await page.getByText('No keys here').waitFor();
  assert.equal(await stored(), null);
});

test('a finding and the explanation both point to the missing intention', async () => {
  await follow(page, '');
  await page.locator('.finding').filter({ hasText: 'web' }).filter({ hasText: 'billing', hasNotText: 'calls failed' }).waitFor();

  await follow(page, 'services/billing?tab=explain');
  await page.getByLabel('Source').fill('web');
  await role('button', 'Explain').click();
  await page.getByRole('alert').getByText('The call from web fails at the intention step').waitFor();
  await role('link', 'Edit intention').click();
  await heading('Who may call billing');

  await follow(page, 'services/api?tab=explain&source=web');
  await page.getByText('web can call api').waitFor();
});

test('the map draws a denied edge and shows its details', async () => {
  await traffic;
  await follow(page, 'map?window=15m');
  const graph = page.getByRole('img', { name: 'Map of 3 nodes and 2 edges' });
  await eventually(async () => assert.ok(await countPixels(graph, '--error-solid') > 50, 'no red edge'));

  // The cards let the pointer through to the canvas.
  await page.getByRole('button', { name: /^billing/ }).click({ force: true });
  await role('region', 'Details').getByRole('button', { name: /^web .* denied$/ }).click();
  await role('heading', 'web → billing').waitFor();
  assert.equal(new URL(page.url()).search, '?window=15m&from=web&to=billing');
  await page.reload();
  await role('region', 'Details').getByText(/calls? denied/).waitFor();
});

test('a service page charts its traffic', async () => {
  await follow(page, 'services/api?window=5m');
  for (const [chart, color] of [['Request rate', '--accent'], ['Success rate', '--teal'], ['Latency', '--violet']]) {
    const plot = role('img', `${chart} over time`);
    await eventually(async () => assert.ok(await countPixels(plot, color) > 0, `${chart} has no line`));
  }
  await page.getByRole('row').filter({ hasText: 'web' }).first().waitFor();
});

test('a tap lists requests as they happen', async () => {
  await follow(page, 'services/api?tab=tap');
  await role('button', 'Start').click();
  await eventually(async () => {
    await call('api');
    assert.ok(await role('table', 'Tapped requests').getByText('/orders').count() > 0, 'no request was tapped');
  });
  await role('button', 'Stop').click();
  await role('button', 'Start').waitFor();
});

test('the keyboard reaches search, pages and the nodes of the map', async () => {
  const { keyboard } = page;
  await page.goto(`${server}/ui/proxies?window=15m`);
  await heading('Proxies');
  await keyboard.press('Tab');
  await hasFocus(role('button', 'Skip to content'));
  await keyboard.press('Enter');
  await hasFocus(page.getByRole('main'));

  for (const [text, title] of [['bill', 'billing'], ['map', 'Service map']]) {
    await keyboard.press('/');
    await hasFocus(role('combobox', 'Search services and pages'));
    await keyboard.type(text);
    await page.getByRole('option', { name: title, selected: true }).waitFor();
    await keyboard.press('Enter');
    await heading(title);
  }

  const node = page.getByRole('button', { name: /^api/ });
  await node.waitFor();
  for (let tabs = 0; !(await node.evaluate((element) => element === document.activeElement)); tabs++) {
    assert.ok(tabs < 20, 'Tab does not reach the node');
    await keyboard.press('Tab');
  }
  await keyboard.press('Enter');
  await hasFocus(role('region', 'Details'));
  await keyboard.press('Escape');
  await hasFocus(node);
});

test('every page passes axe in both themes, and the theme is remembered', async () => {
  await api('kv/color', 'PUT', 'blue');
  const pages = {
    '?': 'Overview', 'map?from=web&to=billing&': 'Service map', 'services?': 'Services', 'services/api?': 'api',
    'services/billing?tab=explain&source=web&': 'billing', 'intentions?': 'Intentions',
    'intentions/edit?destination=api&': 'Who may call api', 'kv?key=color&': 'Key/value', 'proxies?': 'Proxies',
    'cluster?': 'Cluster and CA',
  };
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const visitAll = async (rules) => {
    for (const [path, title] of Object.entries(pages)) {
      await follow(page, `${path}window=15m`);
      await heading(title);
      await assertAccessible(page, rules);
    }
  };
  await visitAll();
  const light = await background();
  await role('button', 'Switch to the dark theme').click();
  await page.reload();
  await role('button', 'Switch to the light theme').waitFor();
  assert.notEqual(await background(), light);
  // A theme changes only colors.
  await visitAll(['color-contrast', 'link-in-text-block']);
});

test('a rehearsal predicts the denial, and the proxy enforces the saved intention', async () => {
  await follow(page, 'intentions/edit?destination=api');
  const source = role('group', 'Source web');
  await source.getByRole('button', { name: 'Deny' }).click();
  await source.getByLabel('Description').fill(markup);
  assert.ok(await role('button', 'Apply').isDisabled());
  await role('button', 'Rehearse').click();
  await page.getByText(/\d+ calls? would be denied/).waitFor();
  await role('table', 'Changed calls').getByRole('row', { name: /^web api .*Allow.*Deny/ }).waitFor();
  assert.equal(await call('api'), 200);

  await role('button', 'Apply anyway').click();
  await page.getByText('The change was applied.').waitFor();
  await eventually(async () => assert.equal(await call('api'), 403));
  await role('navigation', 'Main').getByRole('link', { name: 'Intentions' }).click();
  await page.getByRole('table').getByText(markup).waitFor();
});

test('a limited token is told what it may not read, and is signed out once revoked', async () => {
  const limited = await api('acl/token', 'PUT', { Description: markup, ServiceIdentities: [{ ServiceName: 'web' }] });
  await role('button', 'Sign out').click();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  await follow(page, 'cluster');
  await signIn(limited.SecretID);
  await role('navigation', 'Main').getByText(markup).waitFor();
  await page.getByRole('alert').getByText('Permission denied').first().waitFor();

  await api(`acl/token/${limited.AccessorID}`, 'DELETE');
  await follow(page, 'services');
  await page.getByText('Your token has expired or was revoked').waitFor();
});
