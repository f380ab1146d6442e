import assert from 'node:assert/strict';
import { test } from 'node:test';
import { arrange } from '../../src/pages/map/layout';

const cards = { card: { width: 176, height: 54 }, viewport: { width: 1600, height: 600 } };
const links = (...pairs) => pairs.map((id) => ({ id, source: id[0], target: id[1] }));

test('a new service gets a free place and moves no other', () => {
  const first = arrange([...'abcd'], links('ab', 'bc', 'bd', 'aa'), cards);
  const before = structuredClone(first.positions);
  const { positions } = arrange([...'abcdez'], links('ab', 'bc', 'bd', 'be'), cards, first);
  for (const [id, position] of before) assert.deepEqual(positions.get(id), position);
  for (const [id, { x, y }] of positions) {
    const overlapping = [...positions].filter(([, other]) => Math.abs(other.x - x) < 176 && Math.abs(other.y - y) < 54);
    assert.deepEqual(overlapping.map(([other]) => other), [id]);
  }
});

test('an idle mesh is arranged again once traffic starts', () => {
  const { positions } = arrange([...'abc'], links('cb', 'ba'), cards, arrange([...'abc'], [], cards));
  assert.ok(positions.get('c').x < positions.get('b').x && positions.get('b').x < positions.get('a').x);
});

test('idle services are placed below every link', () => {
  const { positions, routes } = arrange([...'abcwxyz'], links('ab', 'bc', 'ac', 'ca', 'ba', 'cb'), cards);
  const lowest = Math.max(...[...routes.values()].flat().map(({ y }) => y));
  for (const id of 'wxyz') assert.ok(positions.get(id).y - lowest > cards.card.height, id);
});

test('an idle card makes way for a new link, once', () => {
  const first = arrange([...'abc'], links('ab', 'bc'), cards);
  const { positions } = arrange([...'abc'], links('ac'), cards, first);
  assert.ok(positions.get('b').y - positions.get('a').y > cards.card.height);
  const before = structuredClone(positions);
  assert.deepEqual(arrange([...'abc'], links('ac'), cards, first).positions, before);
});

test('a deep mesh on a narrow screen runs from top to bottom', () => {
  assert.ok(arrange([...'abcd'], links('ab', 'bc', 'cd'), { ...cards, viewport: { width: 340, height: 500 } }).vertical);
});

test('dots are placed the same way every time', () => {
  const place = () => arrange([...'abcd'], links('ab', 'bc', 'ca'), null).positions;
  assert.deepEqual(place(), place());
  assert.ok([...place().values()].every(({ x, y }) => Number.isFinite(x + y)));
});

test('two links from one service do not cross', () => {
  const { positions, routes } = arrange([...'akipqrs'], links('aq', 'kp', 'kq', 'is', 'ra', 'rp', 'sa', 'sk'), cards);
  assert.equal(routes.get('kp')[0].y < routes.get('kq')[0].y, positions.get('p').y < positions.get('q').y);
});
