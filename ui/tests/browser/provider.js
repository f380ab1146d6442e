// The package oidc-provider over HTTPS, with a login page that asks only for a name. Its ID tokens hold just the subject, as the standard
// allows, so the groups and the address must come from its UserInfo endpoint.
import { execFileSync } from 'node:child_process';
import { createPublicKey, generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import Provider from 'oidc-provider';

const groupsOf = { alice: ['platform'], bob: ['platform'], mallory: ['sales'] };
const deviceGrant = 'urn:ietf:params:oauth:grant-type:device_code';

const newKey = () => generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;

/** The package's own pages load a font from another host. */
const html = (body) => `<!doctype html><html lang="en"><title>Provider</title><link rel="icon" href="data:,">${body}</html>`;
const show = (body) => (context, ...values) => void (context.body = html(body(...values)));

function createCertificate(folder) {
  const [key, cert] = [join(folder, 'provider.key'), join(folder, 'provider.pem')];
  const subject = ['-subj', '/CN=provider', '-addext', 'subjectAltName=DNS:localhost'];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', cert, ...subject], { stdio: 'pipe' });
  return { key: readFileSync(key), cert: readFileSync(cert, 'utf8') };
}

const configuration = (clients) => ({
  clients,
  jwks: { keys: [{ ...newKey().export({ format: 'jwk' }), kid: randomUUID() }] },
  cookies: { keys: ['not a secret'] },
  pkce: { required: () => true },
  claims: { openid: ['sub'], email: ['email'], profile: ['groups'] },
  findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: `${id}@example.com`, groups: groupsOf[id] }) }),
  renderError: show((error) => `<h1>${error.error}</h1>`),
  features: {
    devInteractions: { enabled: false },
    deviceFlow: {
      enabled: true,
      userCodeInputSource: show((form) => `${form}<button form="op.deviceInputForm">Continue</button>`),
      userCodeConfirmSource: show((form) => `${form}<button form="op.deviceConfirmForm">Confirm</button>`),
      successSource: show(() => '<h1>Device confirmed</h1>'),
    },
  },
});

/** Logs in whoever is named, and consents for them. */
async function interact(provider, request, response) {
  const { params, session, prompt } = await provider.interactionDetails(request, response);
  if (request.method === 'GET' && prompt.name === 'login') {
    // As at Amazon Cognito, this cuts a window off from its opener.
    response.writeHead(200, { 'Content-Type': 'text/html', 'Cross-Origin-Opener-Policy': 'same-origin' });
    return response.end(html('<form method="post"><label>Account<input name="name"></label><button>Log in</button></form>'));
  }
  const accountId = new URLSearchParams(await text(request)).get('name') ?? session.accountId;
  if (!groupsOf[accountId]) {
    return provider.interactionFinished(request, response, { error: 'access_denied', error_description: '<b>Unknown</b> account' });
  }
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  return provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

/** The clients are "konsul" with a secret, "signed" with a key, and "public" with neither. A native client's loopback port may vary. */
export async function startProvider(folder, redirectUris) {
  const tls = createCertificate(folder);
  const clientSecret = `a+b/c=%&${randomUUID()}`;
  const clientKey = newKey();
  const common = { application_type: 'native', redirect_uris: redirectUris, grant_types: ['authorization_code', deviceGrant] };
  const publicKeys = { keys: [createPublicKey(clientKey).export({ format: 'jwk' })] };
  const clients = [
    { ...common, client_id: 'konsul', client_secret: clientSecret },
    { ...common, client_id: 'signed', token_endpoint_auth_method: 'private_key_jwt', jwks: publicKeys },
    { ...common, client_id: 'public', token_endpoint_auth_method: 'none' },
  ];

  let provider;
  const server = createServer(tls, (request, response) => (request.url.startsWith('/interaction/')
    ? interact(provider, request, response).catch((error) => response.writeHead(500).end(error.stack))
    : provider.callback()(request, response)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const issuer = `https://localhost:${server.address().port}`;
  const changeKeys = () => void (provider = new Provider(issuer, configuration(clients)));
  changeKeys();

  return {
    issuer,
    certificate: tls.cert,
    clientSecret,
    clientKey: clientKey.export({ format: 'pem', type: 'pkcs8' }),
    changeKeys,
    stop: () => server.close().closeAllConnections(),
  };
}
