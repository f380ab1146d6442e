export const sections = [
  { path: '', label: 'Overview', icon: 'overview' },
  { path: 'map', label: 'Service map', icon: 'map' },
  { path: 'services', label: 'Services', icon: 'service' },
  { path: 'intentions', label: 'Intentions', icon: 'shield' },
  { path: 'config', label: 'Config entries', icon: 'file' },
  { path: 'rollouts', label: 'Rollouts', icon: 'refresh' },
  { path: 'kv', label: 'Key/value', icon: 'key' },
  { path: 'nodes', label: 'Nodes', icon: 'group' },
  { path: 'proxies', label: 'Proxies', icon: 'proxy' },
  { path: 'peerings', label: 'Peerings', icon: 'external' },
  { path: 'cluster', label: 'Cluster and CA', icon: 'server' },
] as const;
