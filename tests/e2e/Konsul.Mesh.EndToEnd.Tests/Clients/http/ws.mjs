// The package ws on both ends of a mesh. "serve PORT" echoes; "call HOST:PORT" goes through every step, exit code 0 when all held.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { WebSocket, WebSocketServer } from 'ws'

const [mode, address] = process.argv.slice(2)

async function serve() {
  const server = new WebSocketServer({ host: '127.0.0.1', port: Number(address), perMessageDeflate: true, handleProtocols: offered => offered.has('chat') && 'chat' })
  server.on('connection', socket => socket.on('message', (data, binary) =>
    !binary && String(data) === 'bye' ? socket.close(4001, 'as asked') : socket.send(data, { binary })))
  await once(server, 'listening')
  console.log('listening')
}

async function call() {
  const socket = new WebSocket(`ws://${address}/room?x=1`, ['other', 'chat'], { perMessageDeflate: true })
  await once(socket, 'open')
  assert.equal(socket.protocol, 'chat')
  assert.match(socket.extensions, /permessage-deflate/)

  const large = Buffer.alloc(3_000_000, 'abcdefghij')
  for (const [sent, binary] of [['grüße', false], [large, true], ['', false]]) {
    socket.send(sent, { binary })
    const [data, isBinary] = await once(socket, 'message')
    assert.ok(Buffer.from(sent).equals(data))
    assert.equal(isBinary, binary)
  }

  socket.send('in ', { fin: false })
  socket.send('pieces', { fin: true })
  assert.equal(String((await once(socket, 'message'))[0]), 'in pieces')

  socket.ping('are you there')
  assert.equal(String((await once(socket, 'pong'))[0]), 'are you there')

  const seen = []
  const all = new Promise(resolve => socket.on('message', data => seen.push(String(data)) === 1000 && resolve()))
  const sent = Array.from({ length: 1000 }, (_, i) => `message ${i}`)
  sent.forEach(text => socket.send(text))
  await all
  assert.deepEqual(seen, sent)

  socket.send('bye')
  const [code, reason] = await once(socket, 'close')
  assert.deepEqual([code, String(reason)], [4001, 'as asked'])
  console.log('every step held')
}

await (mode === 'serve' ? serve() : call())
