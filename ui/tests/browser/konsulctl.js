import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { eventually, server, timeoutMs } from './mesh.js';

export const home = process.env.UI_FOLDER;

/** Starts konsulctl as a person would who has no token and no display. */
export function startKonsulctl(args, variables = {}) {
  const env = { PATH: process.env.PATH, HOME: home, KONSUL_ADDRESS: server, ...variables };
  const child = spawn(process.env.UI_KONSULCTL, args, { env, timeout: 2 * timeoutMs });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  return {
    /** The first group of the pattern, once the output has it. */
    printed: (pattern) => eventually(() => pattern.exec(output)?.[1] ?? assert.fail(`${pattern} is not in: ${output}`)),
    ended: once(child, 'close').then(([code]) => ({ code, output })),
  };
}

/** The output of a command that must succeed. */
export async function succeeded({ ended }) {
  const { code, output } = await ended;
  assert.equal(code, 0, output);
  return output;
}

export const konsulctl = (args, variables) => succeeded(startKonsulctl(args, variables));
