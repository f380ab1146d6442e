// Uses the server's etcd face with npm's etcd3 the way its users do. Usage: node etcd3.mjs HOST:PORT. One line per step; exit 0 when all held.
import assert from 'node:assert/strict';
import { Etcd3 } from 'etcd3';

const client = new Etcd3({ hosts: process.argv[2] });
const other = new Etcd3({ hosts: process.argv[2] });
const once = (emitter, event) => new Promise((resolve, reject) => {
  emitter.once(event, resolve);
  emitter.once('error', reject);
});

const steps = {
  async 'put, get, delete, in every form of value'() {
    await client.put('a/1').value('one');
    await client.put('a/2').value(Buffer.from([0, 255, 1]));
    assert.equal(await client.get('a/1').string(), 'one');
    assert.deepEqual(await client.get('a/2').buffer(), Buffer.from([0, 255, 1]));
    assert.equal(await client.get('a/none').string(), null);
    assert.deepEqual(await client.getAll().prefix('a/').keys(), ['a/1', 'a/2']);
    assert.equal(await client.getAll().prefix('a/').count(), 2);
    assert.deepEqual(Object.keys(await client.getAll().prefix('a/').sort('Key', 'Descend').limit(1).strings()), ['a/2']);
    assert.equal((await client.delete().prefix('a/')).deleted, '2');
    assert.equal((await client.delete().key('a/1')).deleted, '0');
  },
  async 'txn: compare, then, else'() {
    const take = () => client.if('t', 'Create', '==', 0).then(client.put('t').value('first')).else(client.get('t')).commit();
    assert.equal((await take()).succeeded, true);
    const lost = await take();
    assert.equal(lost.succeeded, false);
    assert.equal(lost.responses[0].response_range.kvs[0].value.toString(), 'first');
  },
  async 'stm: a counter loses nothing'() {
    await client.put('n').value('0');
    const add = (from) => from.stm({ retries: 50 }).transact(async (tx) => {
      await tx.put('n').value(Number(await tx.get('n').string()) + 1);
    });
    await Promise.all([add(client), add(other), add(client), add(other)]);
    assert.equal(await client.get('n').string(), '4');
  },
  async 'lease: its keys go with it, and it lives as long as it is kept'() {
    const lease = client.lease(60);
    const kept = once(lease, 'keepaliveSucceeded');
    await lease.put('l/a').value('x');
    await kept;
    assert.equal(await client.get('l/a').string(), 'x');
    await lease.revoke();
    assert.equal(await client.get('l/a').string(), null);
    await assert.rejects(client.put('l/b').value('x').lease('12345').exec(), /lease not found/);
  },
  async 'watch: a key, a prefix, an end'() {
    const watcher = await client.watch().prefix('w/').withPreviousKV().create();
    const put = once(watcher, 'put');
    await other.put('w/a').value('1');
    assert.deepEqual((await put).value.toString(), '1');
    const gone = new Promise((resolve) => watcher.once('delete', (kv, previous) => resolve(previous)));
    await other.delete().key('w/a');
    assert.equal((await gone).value.toString(), '1');
    await watcher.cancel();
  },
  async 'watch: from a revision on, nothing is lost'() {
    const { header } = await client.put('h/a').value('1');
    await client.put('h/a').value('2');
    await client.put('h/b').value('3');
    const values = [];
    const watcher = client.watch().prefix('h/').startRevision(header.revision).watcher();
    await new Promise((resolve, reject) => {
      watcher.on('put', (kv) => values.push(kv.value.toString()) === 3 && resolve());
      watcher.on('error', reject);
    });
    assert.deepEqual(values, ['1', '2', '3']);
    await watcher.cancel();
  },
  async 'lock: one holder'() {
    const mine = await client.lock('door').ttl(60).acquire();
    await assert.rejects(other.lock('door').ttl(60).acquire(), /Failed to acquire a lock/);
    await mine.release();
    await (await other.lock('door').ttl(60).acquire()).release();
  },
  async 'election: the next one leads when the first resigns'() {
    const first = client.election('boss', 60).campaign('one');
    await once(first, 'elected');
    const second = other.election('boss', 60).campaign('two');
    await once(second, '_isWaiting');
    const observer = await client.election('boss', 60).observe();
    assert.equal(observer.leader(), 'one');
    const elected = once(second, 'elected');
    await first.resign();
    await elected;
    while (observer.leader() !== 'two') await once(observer, 'change');
    await observer.cancel();
    await second.resign();
  },
  async 'namespace: a prefix'() {
    const space = client.namespace('space/');
    await space.put('k').value('v');
    assert.equal(await client.get('space/k').string(), 'v');
  },
};

for (const [name, step] of Object.entries(steps)) {
  const late = setTimeout(() => {
    console.log(`late: ${name}`);
    process.exit(1);
  }, 150_000);
  await step();
  clearTimeout(late);
  console.log(`ok: ${name}`);
}
client.close();
other.close();
process.exit(0);
