import { fromBase64, toBase64 } from '../lib/bytes';
import { withParams, type Params } from '../lib/url';
import { ApiError, get, hasStatus, orNull, request } from './client';

export interface KvEntry {
  Key: string;
  Value: Uint8Array<ArrayBuffer>;
  /** Decimal text, because a JavaScript number cannot hold 64 bits. */
  Flags: string;
  /** 0 for a key that does not exist yet. */
  ModifyIndex: number;
  Session?: string;
  TTL?: string;
}

type StoredEntry = Omit<KvEntry, 'Value'> & { Value: string | null };

// Slashes are encoded too, so that neither the browser nor the server resolves "a/../b" or merges "a//b".
const keyUrl = (ns: string, key: string, params: Params = {}) => withParams(`/v1/kv/${encodeURIComponent(key)}`, { ns, ...params });

/** No URL path can carry these keys, so they go through a transaction. */
const needsTransaction = (key: string) => /^\.\.?$|[\p{Cc}\u2028\u2029]/u.test(key);

const parse = async <T>(response: Response) => JSON.parse((await response.text()).replace(/"Flags":(\d+)/g, '"Flags":"$1"')) as T;

/** Null if the key is missing or its index has changed. */
async function transact(ns: string, operation: object, signal?: AbortSignal) {
  const body = JSON.stringify([{ KV: operation }]).replace(/"Flags":"(\d+)"/, '"Flags":$1');
  try {
    const response = await request(withParams('/v1/txn', { ns }), { method: 'PUT', body, signal });
    return await parse<{ Results: { KV: StoredEntry }[] | null }>(response);
  } catch (error) {
    if (!(error instanceof ApiError) || !hasStatus(error, 409)) throw error;
    const reason = (JSON.parse(error.message) as { Errors: { What: string }[] }).Errors[0]?.What ?? '';
    if (reason.startsWith('Permission denied')) throw new ApiError(403, reason);
    return null;
  }
}

export async function listKeys(ns: string, prefix: string, signal: AbortSignal) {
  return (await orNull(get<string[]>(keyUrl(ns, prefix, { keys: true, separator: '/' }), signal))) ?? [];
}

export async function readKey(ns: string, key: string, signal?: AbortSignal): Promise<KvEntry | null> {
  const stored = needsTransaction(key)
    ? (await transact(ns, { Verb: 'get', Key: key }, signal))?.Results?.[0]?.KV
    : (await orNull(request(keyUrl(ns, key), { signal }).then(parse<StoredEntry[]>)))?.[0];
  return stored ? { ...stored, Key: key, Value: fromBase64(stored.Value ?? '') } : null;
}

/** False if the key is no longer at its ModifyIndex. */
export async function writeKey(ns: string, { Key, Value, Flags, ModifyIndex, TTL }: KvEntry): Promise<boolean> {
  if (needsTransaction(Key)) return (await transact(ns, { Verb: 'cas', Key, Value: toBase64(Value), Flags, Index: ModifyIndex })) !== null;
  return parse(await request(keyUrl(ns, Key, { cas: ModifyIndex, flags: Flags, ttl: TTL }), { method: 'PUT', body: Value }));
}

/** False if the key is no longer at its ModifyIndex. */
export async function deleteKey(ns: string, { Key, ModifyIndex }: KvEntry): Promise<boolean> {
  if (needsTransaction(Key)) return (await transact(ns, { Verb: 'delete-cas', Key, Index: ModifyIndex })) !== null;
  return parse(await request(keyUrl(ns, Key, { cas: ModifyIndex }), { method: 'DELETE' }));
}
