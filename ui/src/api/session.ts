import { hasUnsavedChanges } from '../lib/router';
import { createStore } from '../lib/store';
import { hasCode, hasStatus, logoutUrl, request, selfUrl, toError, token, tokenEvents } from './client';

export interface AclToken {
  AccessorID: string;
  Description: string;
  ExpirationTime?: string;
  /** Set if the token came from a login. */
  AuthMethod?: string;
  /** Set if that was the login of a person. */
  Username?: string;
}

export type Session =
  | { state: 'loading' }
  | { state: 'failed'; error: Error }
  | { state: 'acl-disabled' }
  | { state: 'anonymous' }
  | { state: 'signed-in'; token: AclToken }
  /** `keepsPage`: the page has unsaved changes, so it waits behind the sign-in form. `failure`: why the provider's login failed. */
  | { state: 'signed-out'; reason?: string; keepsPage?: boolean; failure?: Error }
  /** The browser has returned from the provider. `done`: it did so in a window that another tab opened, which takes over. */
  | { state: 'returning'; done?: boolean };

const anonymousId = '00000000-0000-0000-0000-000000000002';

export const session = createStore<Session>({ state: 'loading' });

export const isSignedOut = (current = session.get()) => current.state === 'signed-out';

tokenEvents.addEventListener('rejected', () => {
  token.set(null);
  const reason = 'Your token has expired or was revoked. Sign in again to continue.';
  session.set({ state: 'signed-out', reason, keepsPage: hasUnsavedChanges() });
});

async function identify(secret: string | null): Promise<Session> {
  const response = await request(selfUrl, {}, secret);
  const { AccessorID, Description, ExpirationTime, AuthMethod, Username } = (await response.json()) as AclToken;
  if (secret) return { state: 'signed-in', token: { AccessorID, Description, ExpirationTime, AuthMethod, Username } };
  const isOpen = AccessorID !== anonymousId || response.headers.get('X-Consul-Default-ACL-Policy') === 'allow';
  return { state: isOpen ? 'anonymous' : 'signed-out' };
}

export async function restoreSession() {
  try {
    session.set(await identify(token.get()));
  } catch (error) {
    if (hasStatus(error, 401)) session.set({ state: 'acl-disabled' });
    else if (!hasStatus(error, 403)) session.set({ state: 'failed', error: toError(error) });
    else if (!isSignedOut()) forgetToken();
  }
}

export async function signIn(secret: string) {
  if (!/^[\x20-\x7e]+$/.test(secret)) throw new Error('A token contains only printable ASCII characters.');
  const identified = await identify(secret).catch((error: unknown) => {
    const unknown = hasCode(error, 'unknown-token');
    throw unknown ? new Error('The server does not know this token. Enter its secret ID, not its accessor ID.') : error;
  });
  token.set(secret);
  session.set(identified);
}

export function forgetToken(reason?: string) {
  token.set(null);
  session.set({ state: 'signed-out', reason });
}

/** A token from a login is also deleted on the servers. Any other may be in use elsewhere. */
export async function signOut() {
  const current = session.get();
  const secret = token.get();
  forgetToken();
  if (current.state !== 'signed-in' || !current.token.AuthMethod) return;
  try {
    await request(logoutUrl, { method: 'POST', keepalive: true }, secret);
  } catch (error) {
    if (hasCode(error, 'unknown-token') || !isSignedOut()) return;
    forgetToken(`You are signed out here, but your token stays valid until it expires. ${toError(error).message}`);
  }
}
