import { storedValue } from '../lib/storage';

export const token = storedValue('sessionStorage', 'konsul.token');

/** Dispatches "rejected" when the server no longer knows the stored token. */
export const tokenEvents = new EventTarget();

export class ApiError extends Error {
  /** The status is 0 if the server could not be reached. */
  constructor(readonly status: number, message: string) {
    super(message);
  }
}

export const hasStatus = (error: unknown, status: number) => error instanceof ApiError && error.status === status;

export const toError = (error: unknown) => (error instanceof Error ? error : new Error(String(error)));

export async function request(url: string, init: RequestInit = {}, secret = token.get()): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(url, { ...init, cache: 'no-store', headers: secret ? { 'X-Consul-Token': secret } : {} });
  } catch (error) {
    throw init.signal?.aborted ? error : new ApiError(0, 'The server did not respond.');
  }
  if (response.ok) return response;

  const message = (await response.text()).trim() || `HTTP ${response.status}`;
  if (response.status === 403 && message.endsWith('ACL not found') && secret && secret === token.get()) {
    tokenEvents.dispatchEvent(new Event('rejected'));
  }
  throw new ApiError(response.status, message);
}

export async function get<T>(url: string, signal?: AbortSignal): Promise<T> {
  return (await request(url, { signal })).json() as Promise<T>;
}

export async function send<T>(method: 'PUT' | 'POST' | 'DELETE', url: string, body?: unknown): Promise<T> {
  return (await request(url, { method, body: JSON.stringify(body) })).json() as Promise<T>;
}

/** Turns a 404 into null. */
export const orNull = <T>(result: Promise<T>) => result.catch((error: unknown) => {
  if (hasStatus(error, 404)) return null;
  throw error;
});
