import { split, type Named } from '../lib/names';
import { withParams, type Params } from '../lib/url';
import { get, orNull } from './client';

export interface Instance {
  Node: { Node: string; Address: string };
  Service: { ID: string; Address: string; Port: number; Tags: string[] | null; Proxy?: { DestinationServiceID?: string } };
  Checks: { CheckID: string; Name: string; Status: 'passing' | 'warning' | 'critical'; Output: string }[];
}

export interface ConfigEntry extends Named {
  Kind: string;
  Meta?: Record<string, string>;
  CreateIndex?: number;
  ModifyIndex?: number;
}

/** The URL of an endpoint that takes a bare service name in its path and the namespace as a parameter. */
export function serviceUrl(prefix: string, service: string, params: Params = {}) {
  const { Name, Namespace } = split(service);
  return withParams(`${prefix}/${encodeURIComponent(Name)}`, { ns: Namespace, ...params });
}

export const readEntry = <T extends ConfigEntry>(kind: string, service: string, signal: AbortSignal) =>
  orNull(get<T>(serviceUrl(`/v1/config/${kind}`, service), signal));

/** The Kubernetes resource that owns the entry, if konsul-controller manages it. */
export const kubernetesOwner = ({ Meta }: ConfigEntry) => Meta?.['konsul.io/datacenter'] && (Meta['konsul.io/resource'] ?? 'its resource');
