import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { createStore } from '../lib/store';
import { ApiError, get, hasStatus, toError } from './client';
import { isSignedOut, session } from './session';

export const paused = createStore(false);
export const visible = createStore(!document.hidden);
document.addEventListener('visibilitychange', () => visible.set(!document.hidden));

export interface Query<T> {
  /** The last result, which outlives a failed refresh. Undefined until there is one. */
  data?: T;
  error?: Error;
  reload: () => void;
}

const timeoutMs = 30_000;

/** The milliseconds between two loads (0: no second load), or a function that derives them from how long the last load took. */
type Refresh = number | ((loadMs: number) => number);

/** Loads whenever the key changes, and again after each pause while the tab is visible and updates are not paused. */
export function useQuery<T>(key: string, load: (signal: AbortSignal) => Promise<T>, refresh: Refresh = 5000): Query<T> {
  const [state, setState] = useState<{ key: string; data?: T; error?: Error }>({ key });
  const [reloads, setReloads] = useState(0);
  const [isVisible, isPaused] = [visible.use(), paused.use()];
  // A page that waits behind the sign-in form keeps what it has loaded.
  const isWaiting = isSignedOut(session.use());
  const live = isVisible && !isPaused && refresh !== 0;
  const request = `${reloads} ${key}`;
  const loaded = useRef<string | null>(null);

  useLayoutEffect(() => {
    if (isWaiting || (!live && loaded.current === request)) return;
    let timer: number | undefined;
    let current: AbortController;
    let stopped = false;
    const run = async () => {
      current = new AbortController();
      timer = setTimeout(() => current.abort(new ApiError(0, `No response within ${timeoutMs / 1000} seconds.`)), timeoutMs);
      const started = performance.now();
      const result = await load(current.signal).then((data) => ({ data }), (error: unknown) => ({ error: toError(error) }));
      if (stopped || isSignedOut()) return;
      clearTimeout(timer);
      loaded.current = request;
      const forbidden = 'error' in result && hasStatus(result.error, 403);
      setState((last) => ({ key, data: last.key === key && !forbidden ? last.data : undefined, ...result }));
      const pauseMs = typeof refresh === 'number' ? refresh : refresh(performance.now() - started);
      if (live) timer = setTimeout(() => void run(), pauseMs);
    };
    void run();
    return () => {
      stopped = true;
      clearTimeout(timer);
      current.abort();
    };
  }, [request, live, isWaiting]);

  return { ...(state.key === key && state), reload: () => setReloads((value) => value + 1) };
}

export const useApi = <T>(url: string, refresh?: Refresh) => useQuery(url, (signal) => get<T>(url, signal), refresh);

/** The state of something that the user starts, such as a write. */
export function useAction() {
  const [state, setState] = useState<{ busy: boolean; error?: Error }>({ busy: false });
  const running = useRef(false);
  const run = (action: () => Promise<void> | void) => {
    if (running.current) return;
    running.current = true;
    setState({ busy: true });
    void Promise.resolve().then(action).then(() => undefined, toError).then((error) => {
      running.current = false;
      setState({ busy: false, error });
    });
  };
  return { ...state, run, clear: () => setState({ busy: running.current }) };
}

/** Runs `effect` with a signal that is aborted when a dependency changes or the component is removed. */
export function useAbortable(effect: (signal: AbortSignal) => void, dependencies: unknown[]) {
  useEffect(() => {
    const controller = new AbortController();
    effect(controller.signal);
    return () => controller.abort();
  }, dependencies);
}
