import { withParams, type Params } from '../lib/url';
import { request } from './client';
import type { TappedRequest } from './mesh.generated';
import { readTap } from './tapStream';

/** Runs until the signal is aborted, or returns why the server ended the tap. */
export const tap = async (filter: Params, signal: AbortSignal, receive: (requests: TappedRequest[]) => void) =>
  readTap(await request(withParams('/v1/mesh/tap', filter), { signal }), receive);
