export const sections = [
  { path: '', label: 'Overview', icon: 'overview' },
  { path: 'map', label: 'Service map', icon: 'map' },
  { path: 'services', label: 'Services', icon: 'service' },
  { path: 'intentions', label: 'Intentions', icon: 'shield' },
  { path: 'kv', label: 'Key/value', icon: 'key' },
  { path: 'proxies', label: 'Proxies', icon: 'proxy' },
  { path: 'cluster', label: 'Cluster and CA', icon: 'server' },
] as const;
