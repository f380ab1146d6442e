import { storedValue } from '../lib/storage';
import { chosenDatacenter } from '../lib/url';
import type { ErrorCode } from './mesh.generated';

export const token = storedValue('sessionStorage', 'konsul.token');

/** Dispatches "rejected" when the server no longer knows the stored token. */
export const tokenEvents = new EventTarget();

export class ApiError extends Error {
  /** The status is 0 if the server could not be reached. */
  constructor(readonly status: number, message: string, readonly code?: ErrorCode) {
    super(message);
  }
}

export const hasStatus = (error: unknown, status: number) => error instanceof ApiError && error.status === status;

export const hasCode = (error: unknown, code: ErrorCode) => error instanceof ApiError && error.code === code;

export const toError = (error: unknown) => (error instanceof Error ? error : new Error(String(error)));

export const isUnreachable = (error: Error) => hasCode(error, 'datacenter-unreachable');

export const selfUrl = '/v1/acl/token/self';
export const logoutUrl = '/v1/acl/logout';
export const oidcUrl = '/v1/acl/oidc/';
export const oidcMethodsUrl = '/v1/internal/ui/oidc-auth-methods';
export const datacentersUrl = '/v1/catalog/datacenters';

/** The session and the list of datacenters stay local, so that the user can leave a datacenter that is down. */
function inDatacenter(url: string) {
  const dc = chosenDatacenter();
  const isLocal = [selfUrl, logoutUrl, oidcMethodsUrl, datacentersUrl].includes(url) || url.startsWith(oidcUrl);
  if (!dc || isLocal) return url;
  return `${url}${url.includes('?') ? '&' : '?'}dc=${encodeURIComponent(dc)}`;
}

export async function request(url: string, init: RequestInit = {}, secret = token.get()): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(inDatacenter(url), { ...init, cache: 'no-store', headers: secret ? { 'X-Consul-Token': secret } : {} });
  } catch (error) {
    throw init.signal?.aborted ? error : new ApiError(0, 'The server did not respond.');
  }
  if (response.ok) return response;

  const message = (await response.text()).trim() || `HTTP ${response.status}`;
  const code = (response.headers.get('X-Konsul-Error-Code') as ErrorCode | null) ?? undefined;
  if (code === 'unknown-token' && secret && secret === token.get()) {
    // A local token is unknown in other datacenters, so only this server's own answer ends the session.
    if (url === selfUrl) tokenEvents.dispatchEvent(new Event('rejected'));
    else if (await request(selfUrl, { signal: init.signal }).catch(() => null)) {
      throw new ApiError(403, 'Your token is not valid in the datacenter that handles this request.');
    } else if (!token.get()) throw new ApiError(403, 'Your session had ended, so this was not done. Try again.', code);
  }
  throw new ApiError(response.status, message, code);
}

export async function get<T>(url: string, signal?: AbortSignal): Promise<T> {
  return (await request(url, { signal })).json() as Promise<T>;
}

export interface Listing<T> {
  items: T[];
  /** ACLs hid some items. */
  partial: boolean;
}

export async function list<T>(url: string, signal: AbortSignal): Promise<Listing<T>> {
  const response = await request(url, { signal });
  return { items: (await response.json()) as T[], partial: response.headers.has('X-Consul-Results-Filtered-By-ACLs') };
}

export async function send<T>(method: 'PUT' | 'POST' | 'DELETE', url: string, body?: unknown): Promise<T> {
  return (await request(url, { method, body: JSON.stringify(body) })).json() as Promise<T>;
}

export interface Written<T> {
  result: T;
  /** What the server warns of, although the write succeeded. */
  warning?: string;
}

export async function post<T>(url: string): Promise<Written<T>> {
  const response = await request(url, { method: 'POST' });
  return { result: (await response.json()) as T, warning: response.headers.get('X-Konsul-Warning') ?? undefined };
}

/** Turns a 404 into null. */
export const orNull = <T>(result: Promise<T>) => result.catch((error: unknown) => {
  if (hasStatus(error, 404)) return null;
  throw error;
});
