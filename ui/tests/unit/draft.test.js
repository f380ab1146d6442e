import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newSource, sourceDraft, toChange } from '../../src/pages/intentions/draft';

const jwt = { Providers: [{ Name: 'idp' }] };
const stored = {
  Kind: 'service-intentions',
  Name: 'api',
  Namespace: 'prod',
  Meta: { team: 'payments' },
  JWT: jwt,
  ModifyIndex: 7,
  Sources: [{
    Name: 'web',
    Namespace: 'prod',
    LegacyMeta: { ticket: '1' },
    Permissions: [
      { Action: 'deny', HTTP: { PathRegex: '/a.*', Methods: ['GET', 'PUT'], Header: [{ Name: 'x-role', Exact: 'guest' }] } },
      { Action: 'allow', JWT: jwt },
    ],
  }],
};

const written = (sources) => JSON.parse(JSON.stringify(toChange('prod/api', stored, sources)));

test('an unedited draft writes the stored entry at its index', () => {
  assert.deepEqual(written(stored.Sources.map(sourceDraft)), { destination: 'prod/api', index: 7, stored, entry: stored });
});

test('editing a rule replaces its path and keeps its headers', () => {
  const [source] = stored.Sources.map(sourceDraft);
  Object.assign(source.rules[0], { match: 'PathExact', path: '/b', methods: 'post' });
  assert.deepEqual(written([source]).entry.Sources[0].Permissions[0].HTTP,
    { PathExact: '/b', Methods: ['POST'], Header: [{ Name: 'x-role', Exact: 'guest' }] });
});

test('a peer’s source is shown and written with its peer', () => {
  const source = sourceDraft({ Name: 'web', Namespace: 'shop', Peer: 'west', Action: 'allow' });
  assert.equal(source.name, 'shop/web@west');
  const sources = written([source, { ...source, name: 'web' }, newSource('*@east')]).entry.Sources;
  assert.deepEqual(sources.map(({ Name, Peer }) => [Name, Peer]), [['web', 'west'], ['web', undefined], ['*', 'east']]);
});

test('a bare source name does not inherit the namespace of the entry', () => {
  assert.deepEqual(written([newSource('web')]).entry.Sources, [{ Name: 'web', Namespace: 'default', Action: 'allow' }]);
});
