import { split, splitPeer, type Named } from '../lib/names';
import { withParams, type Params } from '../lib/url';
import { get, orNull } from './client';

export interface Check {
  Node: string;
  CheckID: string;
  Name: string;
  Namespace?: string;
  Status: 'passing' | 'warning' | 'critical';
  Output: string;
  /** Why the check is critical. It is left out if the instance itself failed it. */
  Cause?: 'NoResponse' | 'NoHeartbeat' | 'Held' | 'Unselected' | 'Withdrawn';
  /** Empty for a check of the node itself. */
  ServiceID: string;
}

/** Such a check is critical only to keep a Service's calls away from a pod that shares its name. Nothing is wrong with the pod. */
export const isUnselected = ({ Cause }: Check) => Cause === 'Unselected';

/** Such a check is critical only to keep calls away from an instance of a guarded version that has not been released. */
export const isHold = ({ Cause }: Check) => Cause === 'Held';

export const isFailingCheck = (check: Check) => check.Status !== 'passing' && !isUnselected(check) && !isHold(check);

export interface CatalogNode {
  Node: string;
  Address: string;
  Meta: Record<string, string> | null;
}

export interface NodeService {
  ID: string;
  Service: string;
  Namespace?: string;
  Kind?: string;
  Address: string;
  Port: number;
  Tags: string[] | null;
  Proxy?: { DestinationServiceID?: string; DestinationServiceName?: string };
}

export interface Instance {
  Node: CatalogNode;
  Service: NodeService;
  Checks: Check[];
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

/** The URL of a service's instances or proxies. The service may be an imported one. */
export function healthUrl(kind: 'service' | 'connect', name: string) {
  const { service, peer } = splitPeer(name);
  return serviceUrl(`/v1/health/${kind}`, service, { peer });
}

export const readEntry = <T extends ConfigEntry>(kind: string, service: string, signal: AbortSignal) =>
  orNull(get<T>(serviceUrl(`/v1/config/${kind}`, service), signal));

/** The Kubernetes resource that owns the entry, if konsul-controller manages it. */
export const kubernetesOwner = ({ Meta }: ConfigEntry) => Meta?.['konsul.io/datacenter'] && (Meta['konsul.io/resource'] ?? 'its resource');

export function address({ Node, Service }: Instance) {
  const host = Service.Address || Node.Address;
  return `${host.includes(':') ? `[${host}]` : host}:${Service.Port}`;
}

const implied = ['Kind', 'Name', 'Namespace', 'CreateIndex', 'ModifyIndex'];

export const settingsOf = (entry: ConfigEntry) => Object.fromEntries(Object.entries(entry).filter(([key]) => !implied.includes(key)));
