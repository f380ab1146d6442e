import { storedValue } from './storage';
import { createStore } from './store';

const systemDark = matchMedia('(prefers-color-scheme: dark)');
const choice = storedValue('localStorage', 'konsul.theme');
const systemTheme = () => (systemDark.matches ? 'dark' : 'light');

export const theme = createStore<'light' | 'dark'>('light');

function apply() {
  const chosen = choice.get();
  const next = chosen === 'light' || chosen === 'dark' ? chosen : systemTheme();
  document.documentElement.dataset.theme = next;
  theme.set(next);
}

export function startTheme() {
  systemDark.addEventListener('change', apply);
  apply();
}

/** Switching back to the system's theme follows the system again. */
export function toggleTheme() {
  const next = theme.get() === 'dark' ? 'light' : 'dark';
  choice.set(next === systemTheme() ? null : next);
  apply();
}

/** The value of a custom property, for drawing on a canvas. */
export const cssVariable = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
