// Uses ACLs with node-consul the way its users do. Usage: NODE_MODULES=folder node acl.mjs PORT. Prints the first token's secret; exit 0 when all held.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

const Consul = createRequire(`${process.env.NODE_MODULES}/`)('consul');
const client = (token) => new Consul({ host: '127.0.0.1', port: Number(process.argv[2]), defaults: token ? { token } : {} });
const refused = (status) => (e) => e.response?.statusCode === status;

const anonymous = client();
await assert.rejects(anonymous.kv.set('a', '1'), refused(403));
const first = await anonymous.acl.bootstrap();
assert.equal(first.ID, first.SecretID);
await assert.rejects(anonymous.acl.bootstrap(), refused(403));
const manager = client(first.SecretID);
assert.equal((await manager.acl.replication()).Enabled, false);
assert.equal(await manager.kv.set('a', '1'), true);
console.log(first.SecretID);
