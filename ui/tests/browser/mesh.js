// The mesh that WebUiTests.cs starts: web may call api, and may not call billing. The app fails every POST.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';

export const { UI_SERVER: server, UI_TOKEN: token } = process.env;
assert.ok(server && token, 'WebUiTests.cs starts the mesh and runs this script; see ui/README.md');

/** Only bounds a failure, so it is generous enough for a busy machine. */
export const timeoutMs = 60_000;

const client = (origin, headers) => async (path, method = 'GET', body = undefined) => {
  const response = await fetch(`${origin}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
  if (response.status === 404) return null;
  if (!response.ok) assert.fail(`${method} ${path}: ${response.status} ${await response.text()}`);
  const text = await response.text();
  return text ? JSON.parse(text) : null;
};

export const api = client(server, { 'X-Consul-Token': token });

/** The second mesh of releases.test.js, which has no ACLs. */
export const peerApi = client(process.env.UI_PEER, {});

/** The status of a call from web through its sidecar. */
export async function call(service, method = 'GET') {
  const response = await fetch(`${process.env[`UI_UPSTREAM_${service.toUpperCase()}`]}/orders`, { method });
  await response.arrayBuffer();
  return response.status;
}

/** Repeats `check` until it stops throwing. */
export async function eventually(check) {
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await setTimeout(100);
    }
  }
}

/** Calls both upstreams until the server has reports of both. */
export const observeTraffic = () => eventually(async () => {
  assert.deepEqual([await call('api'), await call('billing')], [200, 403]);
  const { Edges } = await api('mesh/traffic/map');
  assert.ok(Edges.some(({ Destination, Stats }) => Destination === 'billing' && Stats.Denied > 0), 'no denied call was reported');
  const { Points } = await api('mesh/traffic/series?to=api&window=5m');
  assert.ok(Points.some(({ Stats }) => Stats?.RequestsPerSecond > 0), 'no allowed call was reported');
});
