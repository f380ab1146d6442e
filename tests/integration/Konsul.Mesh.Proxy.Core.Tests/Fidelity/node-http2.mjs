// Cleartext HTTP/2 with prior knowledge, between Node's client and a Node server that speaks nothing else.
import { once } from 'node:events';
import http2 from 'node:http2';
import { describe, pattern, recordHeaders } from './harness.mjs';

const { NGHTTP2_CANCEL, NGHTTP2_INTERNAL_ERROR, NGHTTP2_ENHANCE_YOUR_CALM } = http2.constants;
const MiB = pattern(1 << 20);
const event = (emitter, name) => new Promise(resolve => emitter.once(name, resolve));

// Records what arrives on a stream until the peer ends or resets it.
async function receive(stream, seen, prefix) {
  const chunks = [];
  stream.on('trailers', (_, __, raw) => recordHeaders(seen, `${prefix} trailer`, raw)).on('data', chunk => chunks.push(chunk));
  await Promise.race([event(stream, 'end'), event(stream, 'close')]);
  seen[`${prefix} body`] = stream.rstCode ? `(reset ${stream.rstCode})` : describe(Buffer.concat(chunks));
}

// close(code) would send END_STREAM first.
const abort = stream => stream.destroy(new Error('aborted'));

let current;
export const h2Server = http2.createServer({ settings: { enableConnectProtocol: true } }).on('stream', (stream, _, __, raw) => {
  const run = current;
  recordHeaders(run.seen, 'request', raw);
  run.finished = Promise.all([receive(stream.on('error', () => {}), run.seen, 'request'), run.app(stream)]);
});

const respond = (headers = {}, body = 'hello') => async stream => {
  await event(stream, 'end');
  stream.respond(headers);
  if (!stream.writableEnded) stream.end(body);
};

const sendTrailers = (stream, trailers) => stream.on('wantTrailers', () => stream.sendTrailers(trailers));

const exchange = (headers, app = respond(), client = stream => stream.end(), options = {}) => async (port, seen) => {
  const run = current = { seen, app };
  const session = http2.connect(`http://127.0.0.1:${port}`).on('error', () => {});
  try {
    await once(session, 'remoteSettings');
    const stream = session.request(headers, options).on('error', () => {});
    stream.on('headers', interim => { seen.interim = String(interim[':status']); });
    stream.on('response', (response, _, raw) => {
      seen.status = String(response[':status']);
      recordHeaders(seen, 'response', raw.slice(2));
    });
    await Promise.all([receive(stream, seen, 'response'), client(stream)]);
    await run.finished;
  } finally {
    session.destroy();
  }
};

const POST = { ':method': 'POST' };
const GRPC = { 'content-type': 'application/grpc' };
const unusual = { 'x-twice': ['1', '2'], 'x-empty': '', 'x-latin': 'Köln', 'x-large': 'a'.repeat(30_000) };
const withTrailers = (headers, trailers) => async stream => {
  await event(stream, 'end');
  sendTrailers(stream, trailers).respond(headers, { waitForTrailers: true });
  stream.end('hello');
};
const echo = stream => {
  stream.respond();
  stream.pipe(stream);
};
const pingPong = async stream => {
  await event(stream, 'response');
  stream.write('ping');
  await event(stream, 'data');
  stream.end();
};
const afterPing = action => async stream => {
  stream.respond();
  stream.write('hello');
  await event(stream, 'data');
  action(stream);
};
const ping = stream => stream.once('data', () => stream.write('ping'));

export const h2Cases = {
  'h2 GET': exchange({ ':path': '/a%2Fb//c?d=%20+', ':authority': 'App.Test:80', ...unusual }, respond(unusual)),
  'h2 cookies': exchange({ cookie: ['a=1', 'b=2'] }, respond({ 'set-cookie': ['a=1', 'b=2'] })),
  'h2 HEAD': exchange({ ':method': 'HEAD' }, respond({ 'content-length': 5 })),
  'h2 OPTIONS *': exchange({ ':method': 'OPTIONS', ':path': '*' }),
  'h2 unescaped query': exchange({ ':path': '/?city=Köln' }),
  'h2 https scheme': exchange({ ':scheme': 'https' }),
  'h2 Upgrade-Insecure-Requests': exchange({ 'upgrade-insecure-requests': '1' }),
  'h2 empty POST': exchange(POST),
  'h2 upload': exchange({ ...POST, 'content-length': MiB.length }, respond({}, MiB), s => s.end(MiB)),
  'h2 GET with body': exchange({}, respond(), s => s.end('hello'), { endStream: false }),
  'h2 204': exchange({}, respond({ ':status': 204 })),
  'h2 304': exchange({}, respond({ ':status': 304, 'content-length': 5 })),
  'h2 503': exchange({}, respond({ ':status': 503 })),
  'h2 request trailer': exchange(POST, respond(), s => sendTrailers(s, { 'x-sum': '1' }).end('hello'), { waitForTrailers: true }),
  'h2 announced request trailer':
    exchange({ ...POST, trailer: 'x-sum' }, respond(), s => sendTrailers(s, { 'x-sum': '1' }).end('hello'), { waitForTrailers: true }),
  'h2 response trailer': exchange({}, withTrailers({}, { 'x-sum': ['1', '2'] })),
  'h2 response trailer after a length': exchange({}, withTrailers({ 'content-length': 5 }, { 'x-sum': '1' })),
  'h2 gRPC status after a length': exchange(
    { ...POST, ...GRPC, te: 'trailers' }, withTrailers({ ...GRPC, 'content-length': 5 }, { 'grpc-status': '0' }), s => s.end('hello')),
  'h2 interim 103': exchange({}, s => {
    s.additionalHeaders({ ':status': 103, link: '</a>' });
    return respond()(s);
  }),
  'h2 Expect': exchange({ ...POST, expect: '100-continue' }, s => {
    s.additionalHeaders({ ':status': 100 });
    return respond()(s);
  }, s => s.once('continue', () => s.end('hello'))),
  'h2 full duplex': exchange(POST, echo, pingPong),
  'h2 202 before the body': exchange(POST, s => s.respond({ ':status': 202 }, { endStream: true }), async s => {
    s.write('hello');
    await event(s, 'response');
    s.end(MiB);
    await event(s, 'close');
  }),
  'h2 WebSocket': exchange({ ':method': 'CONNECT', ':protocol': 'websocket', ':path': '/', 'sec-websocket-version': '13' }, echo, pingPong),
  'h2 app resets': exchange(POST, afterPing(abort), ping),
  'h2 app disconnects': exchange(POST, afterPing(s => s.session.destroy(NGHTTP2_INTERNAL_ERROR)), ping),
  'h2 app refuses': exchange({}, s => s.close(NGHTTP2_ENHANCE_YOUR_CALM)),
  'h2 client cancels': exchange({}, async s => {
    s.respond();
    s.write('hello');
    await event(s, 'close');
    current.seen['app reset'] = String(s.rstCode);
  }, s => event(s, 'response').then(() => event(s, 'data')).then(() => s.close(NGHTTP2_CANCEL))),
};

export const h2StaticCases = {
  'h2 file': exchange({ ':path': '/file.txt' }),
  'h2 HEAD': exchange({ ':method': 'HEAD', ':path': '/file.txt' }),
  'h2 gzip': exchange({ ':path': '/file.txt', 'accept-encoding': 'gzip' }),
  'h2 range': exchange({ ':path': '/file.txt', range: 'bytes=5-9' }),
  'h2 not modified': exchange({ ':path': '/file.txt', 'if-none-match': '*' }),
  'h2 too large': exchange({ ...POST, ':path': '/file.txt', 'content-length': 100_000 }, undefined, s => s.write('hello')),
};
