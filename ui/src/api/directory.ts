import { createContext } from 'preact';
import { useMemo } from 'preact/hooks';
import { get } from './client';
import { useQuery } from './useQuery';
import { route } from '../lib/router';

/** The qualified names of all services that the token may read, for searching and completion. */
export const Directory = createContext<readonly string[]>([]);

export function useServiceNames() {
  const { data } = useQuery(route.use().params.dc ?? '', (signal) => get<object>('/v1/catalog/services?ns=*', signal), 30_000);
  return useMemo(() => Object.keys(data ?? {}).filter((name) => !name.endsWith('-sidecar-proxy')).sort(), [data]);
}
