import { withParams } from '../lib/url';
import { post } from './client';

export interface Canary {
  Service: string;
  Stable: string;
  Canary: string;
  Steps: number[];
  Step: number;
  Weight: number;
}

export interface Rollout {
  ID: string;
  Status: string;
  Reason: string;
  Restored: boolean;
  Actor: string;
  RevisionName: string;
  StartedAt: string;
  EndedAt: string | null;
  /** Of one step. */
  DurationSeconds: number;
  ElapsedSeconds: number;
  Entries: { Kind: string; Name: string; Kept: boolean }[];
  Canary: Canary | null;
  PredictedDenials: { Source: string; Destination: string; Count: number }[];
  Notes: string[];
  Calls: number;
  Evidence: { Metric: string; Regressed: boolean; Message: string }[];
}

export type Ending = 'abort' | 'promote';

export const rolloutUrl = (id: string) => `/v1/mesh/rollout/${encodeURIComponent(id)}`;

/** Fails with 409 if the rollout has ended. */
export const endRollout = ({ ID }: Rollout, action: Ending) => post<Rollout>(withParams(rolloutUrl(ID), { action }));
