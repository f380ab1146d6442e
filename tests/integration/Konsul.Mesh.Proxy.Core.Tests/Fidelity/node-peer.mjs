// Node's http server and client, fetch, and a WebSocket echo. README.md lists the routes.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import { buffer } from 'node:stream/consumers';
import { describe, listen, pattern, recordHeaders, serve } from './harness.mjs';
import { h2Cases, h2Server, h2StaticCases } from './node-http2.mjs';

let eventStream;
const server = http.createServer({ keepAliveTimeout: 300_000 }, async (request, response) => {
  const body = await buffer(request).catch(() => '');
  if (request.url === '/events') {
    eventStream = response.writeHead(200, { 'Content-Type': 'text/event-stream' });
    response.write('data: 1\n\n');
  } else if (request.url === '/release') {
    eventStream.end('data: 2\n\n');
    response.writeHead(204).end();
  } else if (request.url === '/download') {
    response.write(pattern(1 << 20));
    response.end();
  } else if (request.url.startsWith('/status/')) {
    response.writeHead(Number(request.url.slice(-3)), { 'Content-Length': 5 }).end('hello');
  } else {
    const echo = request.rawHeaders.map((text, i) => (i % 2 ? text : `Echo-${text}`));
    response.writeHead(200, ['Echo-Line', `${request.method} ${request.url}`, ...echo, 'Set-Cookie', 'a=1', 'Set-Cookie', 'b=2']).end(body);
  }
});

// Returns each frame unmasked (RFC 6455, section 5.2), which also completes the closing handshake.
async function echoFrames(request, socket) {
  const accept = createHash('sha1').update(`${request.headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest('base64');
  socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n'
    + `Sec-WebSocket-Accept: ${accept}\r\nSec-WebSocket-Protocol: chat\r\n\r\n`);
  let data = Buffer.alloc(0);
  for await (const received of socket) {
    data = Buffer.concat([data, received]);
    while (data.length >= 6) {
      const [mask, length] = (data[1] & 127) === 126 ? [4, data.readUInt16BE(2)] : [2, data[1] & 127];
      if (data.length < mask + 4 + length) break;
      const payload = data.subarray(mask + 4, mask + 4 + length).map((byte, i) => byte ^ data[mask + i % 4]);
      socket.write(Buffer.concat([Buffer.from([data[0], data[1] & 127]), data.subarray(2, mask), payload]));
      data = data.subarray(mask + 4 + length);
    }
  }
}

const webSockets = http.createServer().on('upgrade', (request, socket) => echoFrames(request, socket).catch(() => socket.destroy()));

const request = (method, path, headers = {}, send = r => r.end()) => async (port, seen) => {
  const pending = http.request({ host: '127.0.0.1', port, method, path, headers, agent: false });
  send(pending);
  const [response] = await once(pending, 'response');
  if (path === '/events') {
    await once(response, 'readable');
    await request('GET', '/release')(port, {});
  }
  Object.assign(seen, { status: String(response.statusCode), reason: response.statusMessage });
  recordHeaders(seen, 'response', response.rawHeaders);
  seen['response body'] = describe(await buffer(response));
};

const fetched = (path, options) => async (port, seen) => {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, options);
  seen.status = String(response.status);
  recordHeaders(seen, 'response', [...response.headers].flat());
  seen['response body'] = describe(Buffer.from(await response.arrayBuffer()));
};

const httpCases = {
  GET: request('GET', '/a%2Fb//c;d?e=%20+&e', { 'X-Twice': ['1', '2'], 'X-Empty': '', 'X-Latin': 'Köln' }),
  HEAD: request('HEAD', '/'),
  'unescaped query': request('GET', '/?city=Köln'),
  upload: request('PUT', '/', {}, r => r.end(pattern(1 << 20))),
  'chunked upload': request('POST', '/', {}, r => r.write('he', () => r.end('llo'))),
  download: request('GET', '/download'),
  events: request('GET', '/events'),
  'fetch GET': fetched('/'),
  'fetch POST': fetched('/', { method: 'POST', body: new URLSearchParams({ city: 'Köln' }) }),
  ...Object.fromEntries([204, 304, 404, 503].map(status => [`status ${status}`, request('GET', `/status/${status}`)])),
};

await serve(
  { http: await listen(server), websocket: await listen(webSockets), h2: await listen(h2Server) },
  { http: httpCases, h2: h2Cases, 'h2-static': h2StaticCases });
