// A gRPC client and server for tests and benchmarks; see README.md.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import grpc from '@grpc/grpc-js';
import xds from '@grpc/grpc-js-xds';

const [role, address, credentials, name] = process.argv.slice(2);
const pem = (file) => readFileSync(`${credentials}/${file}.pem`);
const encode = (text) => Buffer.from(text);
const clients = new Map();

function serverCredentials() {
  if (credentials === 'xds') return new xds.XdsServerCredentials(grpc.ServerCredentials.createInsecure());
  if (credentials === 'plain') return grpc.ServerCredentials.createInsecure();
  return grpc.ServerCredentials.createSsl(pem('roots'), [{ private_key: pem('key'), cert_chain: pem('cert') }], true);
}

function channelCredentials() {
  if (credentials === 'xds') return new xds.XdsChannelCredentials(grpc.credentials.createInsecure());
  if (credentials === 'plain') return grpc.credentials.createInsecure();
  return grpc.credentials.createSsl(pem('roots'), pem('key'), pem('cert'));
}

function runServer() {
  let flakyCalls = 0;
  const methods = {
    Get: (_, reply) => reply(null, name),
    Put: (_, reply) => reply(null, name),
    Flaky: (_, reply) => reply(flakyCalls++ % 2 ? null : { code: grpc.status.UNAVAILABLE, details: 'flaky' }, name),
    Slow: (_, reply) => setTimeout(reply, 2000, null, name),
  };
  // The age limit ends a connection that a drain has missed; see the proxyless guide.
  const server = credentials === 'xds' ? new xds.XdsServer({ 'grpc.max_connection_age_ms': 30_000 }) : new grpc.Server();
  for (const [method, handler] of Object.entries(methods)) server.register(`/test.Echo/${method}`, handler, encode, String, 'unary');
  server.bindAsync(address, serverCredentials(), (error) => {
    if (error) throw error;
  });
  // The callback never runs if the server rejects its listener.
  console.log('started');
}

async function call({ target, method = 'Get', count = 1, header }) {
  if (!clients.has(target)) clients.set(target, new grpc.Client(target, channelCredentials(), { 'grpc.enable_http_proxy': 0 }));
  const metadata = new grpc.Metadata();
  if (header) metadata.set(...header.split(':'));
  const outcomes = {};
  const times = [];
  let error = '';
  while (times.length < count) {
    const start = performance.now();
    const [failure, reply] = await new Promise((resolve) => clients.get(target).makeUnaryRequest(
      `/test.Echo/${method}`, encode, String, 'hello', metadata, { deadline: Date.now() + 20_000 }, (...result) => resolve(result)));
    times.push((performance.now() - start) * 1000);
    const outcome = failure ? grpc.status[failure.code] : reply;
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    error = failure?.details ?? error;
  }
  times.sort((a, b) => a - b);
  return { outcomes, error, p50: times[Math.floor(count / 2)], p99: times[Math.floor(count * 0.99)] };
}

function runClient() {
  const [host, port] = address.split(':');
  createServer({ keepAliveTimeout: 0 }, async (request, response) => {
    const query = new URL(request.url, 'http://localhost').searchParams;
    response.end(JSON.stringify(await call(Object.fromEntries(query))));
  }).listen(port, host, () => console.log('started'));
}

async function runJob() {
  console.log(JSON.stringify(await call({ target: address, method: 'Slow' })));
  clients.get(address).close();
}

xds.register();
({ server: runServer, client: runClient, job: runJob })[role]();
