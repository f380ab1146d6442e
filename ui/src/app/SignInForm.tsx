import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { hasStatus, toError } from '../api/client';
import { listMethods, signInInTab, signInInWindow, type OidcMethod } from '../api/oidc';
import { signIn } from '../api/session';
import { useAbortable, useAction } from '../api/useQuery';
import { Form } from '../components/Form';
import { ErrorNotice, Notice } from '../components/Notice';

export interface SignInProps {
  reason?: string;
  failure?: Error;
  keepsPage?: boolean;
}

interface FormProps extends SignInProps {
  /** Shown last, if the servers have no provider. */
  withoutProvider?: ComponentChildren;
  children: ComponentChildren;
}

const retryPauseMs = 2000;

/** The auth methods that have a button. They are undefined until a server has listed them, which takes a leader. */
function useMethods() {
  const [state, setState] = useState<{ methods?: OidcMethod[]; error?: Error }>({});
  useAbortable((signal) => {
    const load = () => void listMethods(signal).then((methods) => setState({ methods }), (error: unknown) => {
      if (signal.aborted) return;
      setState({ error: toError(error) });
      setTimeout(load, retryPauseMs);
    });
    load();
  }, []);
  return state;
}

/** A button for each provider, and a field for a token. */
export function SignInForm({ reason, failure, keepsPage, withoutProvider, children }: FormProps) {
  const { methods, error: listError } = useMethods();
  const input = useRef<HTMLInputElement>(null);
  const buttons = useRef<HTMLDivElement>(null);
  const action = useAction();
  const hasProvider = Boolean(methods?.length);
  useLayoutEffect(() => {
    if (!input.current?.value) (buttons.current?.querySelector('button') ?? input.current)?.focus();
  }, [hasProvider]);

  const error = action.error ?? failure;
  const signInAtProvider = keepsPage ? signInInWindow : signInInTab;
  // After a refusal, the account that the provider remembers may be the wrong one.
  const signInAt = (method: string) => action.run(() => signInAtProvider({ method, asksAgain: hasStatus(failure, 403) }));
  return (
    <Form class="stack" onSubmit={() => action.run(() => signIn(input.current?.value.trim() ?? ''))}>
      {error ? <ErrorNotice title="Sign-in failed" error={error} /> : reason && <Notice status="warning">{reason}</Notice>}
      {listError && <Notice status="warning" title="Waiting for the servers">{listError.message}</Notice>}
      {hasProvider && (
        <div ref={buttons} class="stack providers">
          {methods?.map(({ Name, DisplayName }) => (
            <button key={Name} class="button primary" type="button" aria-busy={action.busy} onClick={() => signInAt(Name)}>
              <span class="truncate">Sign in with {DisplayName || Name}</span>
            </button>
          ))}
        </div>
      )}
      <label class="field">
        {hasProvider ? 'Or use an ACL token' : 'ACL token'}
        <input ref={input} type="password" required autocomplete="off" />
      </label>
      <button class={hasProvider ? 'button' : 'button primary'} aria-busy={action.busy}>Sign in</button>
      {children}
      {methods?.length === 0 && withoutProvider}
    </Form>
  );
}
