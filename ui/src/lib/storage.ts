/** A string in Web Storage. Where the browser blocks storage, it lasts until the page is reloaded. */
export function storedValue(area: 'localStorage' | 'sessionStorage', key: string) {
  let value: string | null = null;
  try {
    value = window[area].getItem(key);
  } catch {
    // Storage is blocked.
  }
  return {
    get: () => value,
    set: (next: string | null) => {
      value = next;
      try {
        if (next === null) window[area].removeItem(key);
        else window[area].setItem(key, next);
      } catch {
        // Storage is blocked or full.
      }
    },
  };
}
