// Login at a real provider, with three servers behind HAProxy. The tests run in order, and the last one kills the leader.
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { launchChromium } from './chromium.js';
import { home, konsulctl, startKonsulctl, succeeded } from './konsulctl.js';
import { api, eventually, server, timeoutMs, token } from './mesh.js';
import { startProvider } from './provider.js';
import { assertAccessible, follow } from './tab.js';

const redirectUris = [`${server}/ui/oidc/callback`, 'http://localhost:8550/oidc/callback'];
let browser, provider, context, page, problems;

const asAdmin = (...args) => konsulctl(args, { KONSUL_TOKEN: token });
const button = (name, on = page) => on.getByRole('button', { name, exact: true });
const ownToken = () => page.evaluate(() => sessionStorage.getItem('konsul.token'));
const loginTokens = () => api('acl/tokens?authmethod=sso');

async function createMethod(name, client) {
  const file = join(home, `${name}.json`);
  const common = { OIDCDiscoveryURL: provider.issuer, OIDCDiscoveryCACert: provider.certificate, AllowedRedirectURIs: redirectUris };
  writeFileSync(file, JSON.stringify({ ...common, ListClaimMappings: { groups: 'groups' }, ...client }));
  const method = ['--name', name, '--type', 'oidc', '--display-name', `${name} <i>`, '--config', `@${file}`];
  assert.doesNotMatch(await asAdmin('acl', 'auth-method', 'create', ...method), /warning/);
  const binding = ['--bind-type', 'policy', '--bind-name', 'platform'];
  await asAdmin('acl', 'binding-rule', 'create', '--method', name, '--selector', '"platform" in list.groups', ...binding);
}

async function logInAtProvider(name, on = page) {
  await on.getByLabel('Account').fill(name);
  await button('Log in', on).click();
}

async function signedInAs(name) {
  const outcome = page.locator('nav .account').or(page.getByRole('alert').filter({ hasText: 'Sign-in failed' }));
  assert.match(await outcome.innerText(), new RegExp(`^${name}@example.com`));
}

async function startSignIn(path = '') {
  await page.goto(`${server}/ui/${path}`);
  await button('Sign in with sso <i>').click();
}

async function revokeOwnToken() {
  const secret = await ownToken();
  const { AccessorID } = (await loginTokens()).find(({ SecretID }) => SecretID === secret);
  await api(`acl/token/${AccessorID}`, 'DELETE');
}

async function signInAgainInWindow() {
  const [opened] = await Promise.all([context.waitForEvent('page'), button('Sign in with sso <i>').click()]);
  await logInAtProvider('alice', opened);
  await page.getByRole('dialog', { name: 'Sign in again' }).waitFor({ state: 'detached' });
  await opened.close();
}

async function confirmDevice(login, name) {
  await page.goto(await login.printed(/open (\S+) on any device/));
  await page.getByRole('textbox').fill(await login.printed(/enter the code (\S+)\n/));
  await button('Continue').click();
  await button('Confirm').click();
  await logInAtProvider(name);
  await page.getByText('Device confirmed').waitFor();
}

before(async () => {
  [browser, provider] = await Promise.all([launchChromium(), startProvider(home, redirectUris)]);
  const Rules = 'service_prefix "" { policy = "write" intentions = "write" } key_prefix "" { policy = "write" }';
  await eventually(() => api('acl/policy', 'PUT', { Name: 'platform', Rules }));
  await createMethod('sso', { OIDCClientID: 'konsul', OIDCClientSecret: provider.clientSecret });
});
beforeEach(async () => {
  problems = [];
  context = await browser.newContext({ ignoreHTTPSErrors: true, reducedMotion: 'reduce' });
  context.setDefaultTimeout(timeoutMs);
  context.on('weberror', (error) => problems.push(error.error().stack));
  page = await context.newPage();
});
afterEach(async () => {
  await context.close();
  assert.deepEqual(problems, []);
});
after(async () => {
  await browser?.close();
  provider?.stop();
});

test('the button leads back to the same page, and signing out deletes the token', async () => {
  const path = 'kv?prefix=app%2F&window=15m';
  await page.goto(`${server}/ui/${path}`);
  await button('Sign in with sso <i>').waitFor();
  await assertAccessible(page);
  await button('Sign in with sso <i>').click();
  await logInAtProvider('alice');

  await signedInAs('alice');
  assert.equal(page.url(), `${server}/ui/${path}`);
  await page.reload();
  await signedInAs('alice');
  assert.deepEqual((await loginTokens()).map(({ Username }) => Username), ['alice@example.com']);

  await button('Sign out').click();
  await eventually(async () => assert.deepEqual(await loginTokens(), []));
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});

test('a login ends on another server than it began on, and cannot be replayed there', async () => {
  const post = (step, body) => fetch(`${server}/v1/acl/oidc/${step}`, { method: 'POST', body: JSON.stringify(body) });
  const client = { AuthMethod: 'sso', ClientNonce: 'n' };
  const started = await post('auth-url', { ...client, RedirectURI: redirectUris[0] });
  await page.route(`${server}/ui/assets/**`, (route) => route.abort());
  await page.goto((await started.json()).AuthURL);
  await logInAtProvider('bob');
  await page.waitForURL(`${redirectUris[0]}?*`);
  const { state: State, code: Code } = Object.fromEntries(new URL(page.url()).searchParams);

  // Requests go round the servers, so the one after this reaches another.
  const first = started.headers.get('X-Server');
  await eventually(async () => assert.equal((await fetch(`${server}/v1/status/leader`)).headers.get('X-Server'), first));
  const finished = await post('callback', { ...client, State, Code });
  const replayed = await post('callback', { ...client, State, Code });

  assert.equal((await finished.json()).Username, 'bob@example.com');
  assert.match(await replayed.text(), /already used/);
  assert.equal(new Set([started, finished, replayed].map(({ headers }) => headers.get('X-Server'))).size, 3);
});

test('refusals are shown as text, and the person can then choose another account', async () => {
  await startSignIn();
  await logInAtProvider('nobody');
  await page.getByRole('alert').getByText('<b>Unknown</b> account').waitFor();

  await button('Sign in with sso <i>').click();
  await logInAtProvider('mallory');
  await page.getByRole('alert').getByText('no binding rule matches this identity (mallory@example.com)').waitFor();
  assert.equal(page.url(), `${server}/ui/`);

  await button('Sign in with sso <i>').click();
  await logInAtProvider('alice');
  await signedInAs('alice');
});

test('a callback that the tab did not ask for changes no session', async () => {
  const link = `${redirectUris[0]}?state=foreign&error=x&error_description=Call+this+number`;
  await page.goto(link);
  await page.getByRole('alert').getByText('This tab did not start that login').waitFor();
  await button('Sign in with sso <i>').click();
  await logInAtProvider('alice');
  await signedInAs('alice');

  await page.goto(link);
  await signedInAs('alice');
});

test('unsaved edits survive the end of the token, and the history names the person', async () => {
  await api('kv/color', 'PUT', 'red');
  await startSignIn('kv?key=color');
  await logInAtProvider('alice');
  await page.getByLabel('Value').fill('blue');
  await context.clearCookies();

  // The token ends while a dialog of the page is open.
  await button('Delete').click();
  await revokeOwnToken();
  await page.getByText('Your unsaved changes are kept').waitFor();
  await page.keyboard.press('Escape');
  await button('Sign in with sso <i>').waitFor();
  await assertAccessible(page);
  await signInAgainInWindow();
  await button('Cancel').click();
  await button('Save').click();
  await page.getByText('Saved').waitFor();
  assert.equal(Buffer.from((await api('kv/color'))[0].Value, 'base64').toString(), 'blue');

  // The token's end shows only when the edit is sent.
  await follow(page, 'intentions/edit?destination=api');
  await button('Live').click();
  await button('Add source').click();
  await page.getByLabel('Service', { exact: true }).fill('web');
  await button('Rehearse').click();
  await button('Apply').and(page.locator(':enabled')).waitFor();
  await context.clearCookies();
  await revokeOwnToken();
  await button('Apply').click();
  await signInAgainInWindow();
  await page.getByText('Your session had ended, so this was not done').waitFor();
  await button('Apply').click();
  await page.getByText('The change was applied').waitFor();

  await revokeOwnToken();
  await follow(page, 'config/entry?kind=service-intentions&name=api');
  await button('Sign in with sso <i>').click();
  await page.getByText('Created by alice@example.com').first().waitFor();
});

test('konsulctl logs in through the browser, uses the token, and logs out', async () => {
  const login = startKonsulctl(['login']);
  await page.goto(await login.printed(/(https:\S+)\n/));
  await logInAtProvider('bob');
  await page.getByText('konsulctl is logged in as bob@example.com').waitFor();
  await succeeded(login);

  const file = join(home, 'entry.yaml');
  writeFileSync(file, 'Kind: service-defaults\nName: api\nProtocol: http\n');
  await konsulctl(['config', 'apply', file, '--guard', '--detach']);
  assert.match(await konsulctl(['config', 'history', 'service-defaults', 'api']), /bob@example.com/);
  assert.match(await konsulctl(['rollout', 'list', '-o', 'wide']), /bob@example.com/);
  assert.match(await konsulctl(['rollout', 'status']), /Started: .* by bob@example.com/);

  const count = (await loginTokens()).length;
  await konsulctl(['logout']);
  assert.equal((await loginTokens()).length, count - 1);
  assert.deepEqual(readdirSync(join(home, '.local/state/konsul/tokens')), []);

  await context.clearCookies();
  await startSignIn(`rollouts/rollout?id=${(await api('mesh/rollouts'))[0].ID}`);
  await logInAtProvider('alice');
  await page.getByRole('main').getByText('bob@example.com').waitFor();
});

test('a client with a key and one without a secret work in both flows', async () => {
  await createMethod('signed', { OIDCClientID: 'signed', OIDCClientAssertion: { PrivateKey: { PemKey: provider.clientKey } } });
  await createMethod('public', { OIDCClientID: 'public' });
  for (const method of ['signed', 'public']) {
    await context.clearCookies();
    const inBrowser = startKonsulctl(['login', '--method', method]);
    await page.goto(await inBrowser.printed(/(https:\S+)\n/));
    await logInAtProvider('alice');
    assert.match(await succeeded(inBrowser), /Logged in as alice@example.com/);

    await context.clearCookies();
    const onDevice = startKonsulctl(['login', '--method', method, '--flow', 'device']);
    await confirmDevice(onDevice, 'bob');
    assert.match(await succeeded(onDevice), /Logged in as bob@example.com/);
  }
});

test('a wrong client secret draws a warning when it is written', async () => {
  const config = { ...(await api('acl/auth-method/public')).Config, OIDCClientID: 'konsul', OIDCClientSecret: 'wrong' };
  assert.match(await asAdmin('acl', 'auth-method', 'update', 'public', '--config', JSON.stringify(config)), /warning: .*invalid_client/);
});

test('the provider changes its keys in the middle of a login', async () => {
  // The servers have the old keys, and the login's address is issued.
  await asAdmin('check');
  await page.route(`${provider.issuer}/auth?*`, (route) => {
    provider.changeKeys();
    return route.continue();
  }, { times: 1 });
  await startSignIn();
  await logInAtProvider('alice');
  await signedInAs('alice');
  assert.doesNotMatch(await asAdmin('check'), /provider's keys|last login/);
});

test('the leader dies in the middle of a login in the UI and of one over SSH', async () => {
  const overSsh = startKonsulctl(['login', '--method', 'sso'], { SSH_CONNECTION: '192.0.2.1 1 192.0.2.2 22' });
  await overSsh.printed(/enter the (code)/);
  await startSignIn('services');
  await page.getByLabel('Account').waitFor();

  // The browser is back, and about to send its callback.
  const leader = JSON.parse(process.env.UI_PROCESSES)[await api('status/leader')];
  await page.route('**/v1/acl/oidc/callback', (route) => process.kill(leader, 'SIGKILL') && route.continue(), { times: 1 });
  // A load balancer may take all servers out for a moment after the election.
  await page.route('**/v1/acl/token/self', (route) => route.fulfill({ status: 503, body: 'No server is available' }), { times: 1 });
  await logInAtProvider('alice');
  await signedInAs('alice');

  await context.clearCookies();
  await confirmDevice(overSsh, 'bob');
  assert.match(await succeeded(overSsh), /Logged in as bob@example.com/);
  assert.match(await konsulctl(['kv', 'get', 'color']), /blue/);
});
