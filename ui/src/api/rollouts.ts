import { withParams } from '../lib/url';
import { post } from './client';
import type { RolloutReport } from './mesh.generated';

export type Ending = 'abort' | 'promote';

export const rolloutUrl = (id: string) => `/v1/mesh/rollout/${encodeURIComponent(id)}`;

/** Fails with 409 if the rollout has ended. */
export const endRollout = ({ ID }: RolloutReport, action: Ending) => post<RolloutReport>(withParams(rolloutUrl(ID), { action }));
