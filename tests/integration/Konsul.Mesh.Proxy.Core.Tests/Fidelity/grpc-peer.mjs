// @grpc/grpc-js as server and client of the service in README.md.
import { createRequire } from 'node:module';
import net from 'node:net';
import { describe, listen, pattern, serve } from './harness.mjs';

const grpc = createRequire(new URL('../Interop/', import.meta.url))('@grpc/grpc-js');
const path = '/fidelity.Script/Run';
const same = bytes => bytes;
const event = (emitter, name) => new Promise(resolve => emitter.once(name, resolve));
const entries = [
  ['x-text', 'a, b'], ['x-twice', '1'], ['x-twice', '2'], ['x-empty', ''],
  ['x-raw-bin', Buffer.from([0, 255])], ['x-raw-bin', Buffer.from([7])],
];

function metadataOf(pairs) {
  const metadata = new grpc.Metadata();
  for (const [key, value] of pairs) metadata.add(key, value);
  return metadata;
}

const show = metadata => Object.keys(metadata.getMap()).sort().flatMap(key => metadata.get(key).map(v => `${key}=${v.toString('hex')}`));

const sockets = new Set();
let watched;

function run(call) {
  let trailers;
  const reply = text => call.write(Buffer.from(text));
  const commands = {
    metadata() {
      trailers = metadataOf(entries);
      show(call.metadata).forEach(reply);
    },
    deadline: () => reply(call.getDeadline() < Infinity ? 'set' : 'unset'),
    fail: code => call.emit('error', { code: Number(code), details: 'nicht möglich: 100 %', metadata: metadataOf(entries) }),
    watch() {
      watched = event(call, 'cancelled');
      reply('watching');
    },
    ended: () => watched.then(() => reply('yes')),
    stop: () => sockets.forEach(socket => socket.destroy()),
  };
  if (call.metadata.get('x-greet').length) call.sendMetadata(metadataOf(entries));
  let pending = Promise.resolve();
  call.on('data', request => {
    const [command, argument] = request.toString('latin1', 0, 20).split(' ');
    pending = pending.then(() => (commands[command] ? commands[command](argument) : reply(request)));
  });
  call.on('end', () => pending.then(() => call.end(trailers)));
}

const server = new grpc.Server();
server.register(path, run, same, same, 'bidi');
const injector = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
const listener = net.createServer({ noDelay: true }, socket => {
  sockets.add(socket.on('close', () => sockets.delete(socket)));
  injector.injectConnection(socket);
});

const call = (steps, { metadata = [], method = path, gzip = false } = {}) => async (port, seen) => {
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(),
    { 'grpc.default_compression_algorithm': gzip ? 2 : 0, 'grpc.use_local_subchannel_pool': 1 });
  const stream = client.makeBidiStreamRequest(method, same, same, metadataOf(metadata), { deadline: Date.now() + 600_000 });
  const append = (key, value) => { seen[key] = key in seen ? `${seen[key]} | ${value}` : value; };
  const record = (prefix, entry) => append(`${prefix} ${entry.split('=', 1)}`, entry.slice(entry.indexOf('=') + 1));
  stream.on('error', () => {}).on('metadata', headers => show(headers).forEach(entry => record('response', entry)));
  stream.on('data', reply => (steps.includes('metadata') ? record('request', reply.toString()) : append('replies', describe(reply))));
  const finished = event(stream, 'status');
  const drained = Promise.race([event(stream, 'end'), event(stream, 'error')]);
  const actions = {
    HEADERS: () => event(stream, 'metadata'), READ: () => event(stream, 'data'), CANCEL: () => stream.cancel(), END: () => stream.end(),
  };
  for (const step of steps) {
    if (typeof step === 'string' && step in actions) await Promise.race([actions[step](), finished]);
    else stream.write(Buffer.from(step));
  }
  const { code, details, metadata: trailers } = await finished;
  await drained;
  seen.status = grpc.status[code];
  if (['OK', 'FAILED_PRECONDITION', 'UNIMPLEMENTED'].includes(seen.status)) {
    seen.message = details;
    show(trailers).forEach(entry => record('response trailer', entry));
  }
  client.close();
};

await serve({ grpc: await listen(listener) }, {
  grpc: {
    'gRPC ping-pong': call(['a', 'READ', 'b', 'READ', 'END']),
    'gRPC without messages': call(['END']),
    'gRPC large messages': call(['', pattern(1 << 20), 'END']),
    'gRPC gzip': call([pattern(100_000), 'END'], { gzip: true }),
    'gRPC metadata': call(['metadata', 'END'], { metadata: entries }),
    'gRPC initial metadata': call(['HEADERS', 'a', 'END'], { metadata: [['x-greet', '1']] }),
    'gRPC trailers-only': call(['fail 9']),
    'gRPC error after a message': call(['a', 'READ', 'fail 9']),
    ...Object.fromEntries([1, 4, 8, 14, 16].map(code => [`gRPC status ${code}`, call([`fail ${code}`, 'END'])])),
    'gRPC unknown method': call(['END'], { method: '/fidelity.Script/Other' }),
    'gRPC deadline': call(['deadline', 'END']),
    'gRPC cancellation': call(['watch', 'READ', 'CANCEL']),
    'gRPC cancellation reaches the server': call(['ended', 'END']),
    'gRPC server closes': call(['a', 'READ', 'stop']),
  },
});
