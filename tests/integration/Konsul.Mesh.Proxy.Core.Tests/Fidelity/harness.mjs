// The Node.js side of the protocol in README.md.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

const deadlineMs = Number(process.env.KONSUL_FIDELITY_DEADLINE ?? 60) * 1000;

// The period is prime, so a lost or repeated buffer changes the digest.
export const pattern = size => Buffer.alloc(size, Uint8Array.from({ length: 251 }, (_, i) => i));

export const describe = data => data.length <= 200
  ? JSON.stringify(data.toString('latin1')).slice(1, -1)
  : `${data.length} bytes ${createHash('sha256').update(data).digest('hex').slice(0, 8)}`;

export function recordHeaders(seen, prefix, raw) {
  for (let i = 0; i < raw.length; i += 2) {
    const key = `${prefix} ${raw[i].toLowerCase()}`;
    seen[key] = key in seen ? `${seen[key]} | ${raw[i + 1]}` : raw[i + 1];
  }
}

export async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server.address().port;
}

export async function serve(ports, suites) {
  console.log(JSON.stringify(ports));
  for await (const line of createInterface({ input: process.stdin })) {
    const [suite, port] = line.split(' ');
    const results = {};
    for (const [name, run] of Object.entries(suites[suite])) {
      const seen = {};
      const timeout = new Promise((_, reject) => setTimeout(reject, deadlineMs, new Error('timed out')).unref());
      await Promise.race([run(Number(port), seen), timeout]).catch(error => { seen.failure = error.message; });
      results[name] = { ...seen };
    }
    console.log(JSON.stringify(results));
  }
  process.exit(0);
}
