import { useLayoutEffect, useRef } from 'preact/hooks';
import { session, signIn } from '../api/session';
import { useAction } from '../api/useQuery';
import { Command } from '../components/Command';
import { Form } from '../components/Form';
import { Logo } from '../components/Icon';
import { ErrorNotice, Notice } from '../components/Notice';

export function Login({ reason }: { reason?: string }) {
  const input = useRef<HTMLInputElement>(null);
  const action = useAction();
  useLayoutEffect(() => {
    document.title = 'Sign in · Konsul Mesh';
    input.current?.focus();
  }, []);

  return (
    <main class="login">
      <Form class="card stack" onSubmit={() => action.run(() => signIn(input.current?.value.trim() ?? ''))}>
        <Logo />
        <div>
          <h1>Sign in to Konsul Mesh</h1>
          <p class="muted">The token stays in this browser tab until you close it.</p>
        </div>
        {action.error ? <ErrorNotice title="Sign-in failed" error={action.error} /> : reason && <Notice status="warning">{reason}</Notice>}
        <label class="field">ACL token<input ref={input} type="password" required autocomplete="off" /></label>
        <button class="button primary" aria-busy={action.busy}>Sign in</button>
        <button class="button quiet" type="button" onClick={() => session.set({ state: 'anonymous' })}>Continue without a token</button>
        <footer class="stack tight">
          <p class="muted small">On a new cluster, this command creates the first token:</p>
          <Command>konsulctl acl bootstrap</Command>
        </footer>
      </Form>
    </main>
  );
}
