import { split } from '../lib/names';
import { withParams } from '../lib/url';
import { get, list, post, type Listing } from './client';
import type { GuardedVersion, RolloutReport } from './mesh.generated';

export type Ending = 'abort' | 'promote';

/** What a person can do about a version. */
export type Decision = Ending | 'retry';

export const rolloutUrl = (id: string) => `/v1/mesh/rollout/${encodeURIComponent(id)}`;

/** Fails with 409 if the rollout has ended. */
export const endRollout = ({ ID }: RolloutReport, action: Ending) => post<RolloutReport>(withParams(rolloutUrl(ID), { action }));

export type VersionName = Pick<GuardedVersion, 'Service' | 'Version'>;

/** Unlike those of rollouts, this route is served by each datacenter. */
const versionsPath = '/v1/mesh/versions';

function versionUrl({ Service, Version }: VersionName, action?: Decision) {
  const { Name, Namespace } = split(Service);
  return withParams(versionsPath, { service: Name, ns: Namespace, version: Version, action });
}

export const listVersions = (ns: string, signal: AbortSignal): Promise<Listing<GuardedVersion>> =>
  list<GuardedVersion>(withParams(versionsPath, { ns }), signal);

/** Null if the servers do not know it, or the token may not read its service. */
export async function readVersion(name: VersionName, signal: AbortSignal) {
  const versions = await get<GuardedVersion[]>(versionUrl(name), signal);
  return versions.find(({ Service }) => Service === name.Service) ?? null;
}

/** Fails with 409 if the version has been released. */
export const decideVersion = (name: VersionName, action: Decision) => post<RolloutReport>(versionUrl(name, action));
