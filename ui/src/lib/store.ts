import { useLayoutEffect, useState } from 'preact/hooks';

/** A value shared by the whole page. Components that call `use` render again when it changes. */
export function createStore<T>(value: T) {
  const listeners = new Set<(value: T) => void>();
  return {
    get: () => value,
    set: (next: T) => {
      value = next;
      for (const listener of listeners) listener(next);
    },
    use: () => {
      const [, update] = useState(value);
      useLayoutEffect(() => {
        listeners.add(update);
        update(value);
        return () => void listeners.delete(update);
      }, []);
      return value;
    },
  };
}
