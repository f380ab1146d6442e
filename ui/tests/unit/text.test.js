import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromEditable, toEditable } from '../../src/lib/bytes';
import { latency, percent, rate, shellWord } from '../../src/lib/format';

test('every value survives the editor, as text where possible', () => {
  const values = [
    ['lf', Buffer.from('')],
    ['lf', Buffer.from('a\n\tb é 日本 😀\n')],
    ['lf', Buffer.from('\ufeffwith a byte order mark')],
    ['crlf', Buffer.from('a\r\nb\r\n')],
    ['base64', Buffer.from('mixed\r\nline\nendings')],
    ['base64', Buffer.from('lone\rreturn')],
    ['base64', Buffer.from('nul\0')],
    ['base64', Buffer.from('café', 'latin1')],
  ];
  for (const [encoding, bytes] of values) {
    const editable = toEditable(bytes);
    assert.equal(editable.encoding, encoding, JSON.stringify(editable));
    assert.deepEqual(Buffer.from(fromEditable(editable)), bytes);
  }
  assert.throws(() => fromEditable({ encoding: 'base64', text: 'not base64!' }), /not valid Base64/);
});

test('rounding hides neither a failure nor a request', () => {
  assert.deepEqual([1, 0.99999, 0.5, 0.00001, 0, null].map(percent), ['100%', '99.9%', '50.0%', '0.1%', '0%', '–']);
  assert.deepEqual([0, 0.001, 0.25, 12.34, 999.7, 1_250_000].map(rate), ['0', '<0.01', '0.25', '12.3', '1k', '1.25M']);
  assert.deepEqual([0.123, 12.3, 999.9, null].map(latency), ['0.12 ms', '12 ms', '1 s', '–']);
});

test('names in suggested commands are quoted for the shell', () => {
  assert.deepEqual(['prod/web', 'a b', "it's $(id)", ''].map(shellWord), ['prod/web', "'a b'", "'it'\\''s $(id)'", "''"]);
});
