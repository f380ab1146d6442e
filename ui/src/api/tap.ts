import { withParams, type Params } from '../lib/url';
import { request } from './client';
import type { TappedRequest } from './mesh.generated';

/** Reads the NDJSON stream until the server ends it or the signal is aborted. */
export async function tap(filter: Params, signal: AbortSignal, receive: (events: TappedRequest[]) => void) {
  const response = await request(withParams('/v1/mesh/tap', filter), { signal });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let partial = '';
  for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
    const lines = (partial + chunk.value).split('\n');
    partial = lines.pop() ?? '';
    receive(lines.filter((line) => line.trim()).map((line) => JSON.parse(line) as TappedRequest));
  }
}
