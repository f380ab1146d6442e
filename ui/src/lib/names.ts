/** A name as the API writes it in config entries and catalog records. */
export interface Named {
  Name: string;
  Namespace?: string;
}

/** "web" in the default namespace, "prod/web" in any other. */
export const qualify = ({ Name, Namespace }: Named) => (!Namespace || Namespace === 'default' ? Name : `${Namespace}/${Name}`);

export function split(qualified: string): Required<Named> {
  const slash = qualified.indexOf('/');
  return slash > 0 ? { Name: qualified.slice(slash + 1), Namespace: qualified.slice(0, slash) } : { Name: qualified, Namespace: 'default' };
}

/** A peer's service is "web@east". The peer is empty for a service of this mesh. */
export const withPeer = (service: string, peer = '') => (peer ? `${service}@${peer}` : service);

export function splitPeer(name: string) {
  const [, service = name, peer = ''] = /^(.*)@([^@]+)$/.exec(name) ?? [];
  return { service, peer };
}

export const isPeered = (name: string) => splitPeer(name).peer !== '';

/** Whether every word of the search occurs in one of the texts. */
export function matches(search: string, ...texts: string[]): boolean {
  const text = texts.join(' ').toLowerCase();
  return search.toLowerCase().split(/\s+/).every((word) => text.includes(word));
}

/** The best matches first: the name itself, then names that start with the search. */
export function bestMatches(search: string, names: readonly string[], limit: number): string[] {
  const wanted = search.trim().toLowerCase();
  const rank = (name: string) => (name.toLowerCase() === wanted ? 0 : split(name).Name.toLowerCase().startsWith(wanted) ? 1 : 2);
  return names.filter((name) => matches(search, name)).sort((a, b) => rank(a) - rank(b)).slice(0, limit);
}

/** Passthrough traffic is reported under HOST:PORT, which is not a service. */
export const isExternalHost = (name: string) => name.includes(':');
