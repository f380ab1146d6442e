import { useLayoutEffect } from 'preact/hooks';
import { forgetToken, session } from '../api/session';
import { Command } from '../components/Command';
import { Dialog } from '../components/Dialog';
import { Logo } from '../components/Icon';
import { SignInForm, type SignInProps } from './SignInForm';

export function Login(props: SignInProps) {
  useLayoutEffect(() => {
    document.title = 'Sign in · Konsul Mesh';
  }, []);

  const firstToken = (
    <footer class="stack tight">
      <p class="muted small">On a new cluster, this command creates the first token:</p>
      <Command>konsulctl acl bootstrap</Command>
    </footer>
  );
  return (
    <main class="login">
      <div class="card stack">
        <Logo />
        <div>
          <h1>Sign in to Konsul Mesh</h1>
          <p class="muted">You stay signed in only in this browser tab.</p>
        </div>
        <SignInForm {...props} withoutProvider={firstToken}>
          <button class="button quiet" type="button" onClick={() => session.set({ state: 'anonymous' })}>Continue without a token</button>
        </SignInForm>
      </div>
    </main>
  );
}

/** Covers a page with unsaved changes. It is a dialog because the page may have one open, which makes everything else inert. */
export function LoginOverPage(props: SignInProps) {
  return (
    <Dialog title="Sign in again" class="cover">
      <p class="muted">Your unsaved changes are kept.</p>
      <SignInForm {...props}>
        <button class="button quiet" type="button" onClick={() => forgetToken()}>Discard my changes</button>
      </SignInForm>
    </Dialog>
  );
}

export function Returning({ done }: { done?: boolean }) {
  return (
    <main class="login">
      <div class="card stack" role="status">
        <Logo />
        <h1>{done ? 'You can close this window' : 'Signing in…'}</h1>
      </div>
    </main>
  );
}
