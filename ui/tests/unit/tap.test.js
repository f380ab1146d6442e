import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readTap } from '../../src/api/tapStream';

const read = async (text) => {
  const paths = [];
  const reason = await readTap(new Response(text), (requests) => paths.push(...requests.map(({ Path }) => Path)));
  return { paths, reason };
};

test('the last line of a tap is its reason, and not a request', async () => {
  const stream = '{"Path":"/a"}\n\n{"Path":"/b"}\n{"Error":"The token was deleted","Code":"permission-denied"}\n';
  assert.deepEqual(await read(stream), { paths: ['/a', '/b'], reason: 'The token was deleted' });
});

test('a tap that is cut off has a general reason', async () => {
  assert.deepEqual(await read('{"Path":"/a"}\n{"Pa'), { paths: ['/a'], reason: 'The server closed the stream.' });
});
