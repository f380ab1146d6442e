import { createContext } from 'preact';
import { useMemo } from 'preact/hooks';
import { useApi } from '../api/useQuery';

/** The qualified names of all services that the token may read, for searching and completion. */
export const Directory = createContext<readonly string[]>([]);

export function useServiceNames() {
  const { data } = useApi<Record<string, unknown>>('/v1/catalog/services?ns=*', 30_000);
  return useMemo(() => Object.keys(data ?? {}).filter((name) => !name.endsWith('-sidecar-proxy')).sort(), [data]);
}
