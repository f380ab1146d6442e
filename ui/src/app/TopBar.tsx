import { useContext, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { datacentersUrl } from '../api/client';
import { paused, useApi } from '../api/useQuery';
import { Dialog } from '../components/Dialog';
import { Form, Select, TextField } from '../components/Form';
import { Icon, IconButton } from '../components/Icon';
import { split } from '../lib/names';
import { Directory } from '../api/directory';
import { href, hrefWith, navigate, route, setParams, useScope, windows } from '../lib/router';
import { Search } from './Search';
import { theme, toggleTheme } from '../lib/theme';

const other = ' ';

function DatacenterPicker() {
  // The server lists its own datacenter first.
  const { data: known = [] } = useApi<string[]>(datacentersUrl, 30_000);
  const current = route.use().params.dc || known[0];
  if (!current) return null;
  const options = [...new Set([...known, current])].sort().map((name) => [name, name] as const);
  return options.length === 1 && known.length === 1 ? null
    : <Select label="Datacenter" value={current} options={options} onChange={(dc) => navigate(hrefWith({ dc }))} />;
}

function NamespacePicker() {
  const { ns } = useScope();
  const names = useContext(Directory);
  const known = useMemo(() => [...new Set(['default', ns, ...names.map((name) => split(name).Namespace)])].sort(), [names, ns]);
  const [typed, setTyped] = useState<string | null>(null);
  const choose = (name: string) => {
    setTyped(name === other ? '' : null);
    if (name !== other) navigate(href(route.get().path.split('/')[0] ?? '', { ns: name === '*' ? null : name }));
  };
  const listed = known.filter((name) => name !== '*').map((name) => [name, name] as const);
  return (
    <>
      <Select label="Namespace" value={ns} onChange={choose} options={[['*', 'All namespaces'], ...listed, [other, 'Other…']]} />
      {typed !== null && (
        <Dialog title="Go to a namespace" onClose={() => setTyped(null)}>
          <Form class="stack" onSubmit={() => choose(typed.trim())}>
            <p class="muted">Only namespaces with services are listed. One that holds only keys opens by name.</p>
            <TextField label="Name" value={typed} onInput={setTyped} required autofocus />
            <div class="actions end"><button class="button primary">Go</button></div>
          </Form>
        </Dialog>
      )}
    </>
  );
}

export function TopBar() {
  const { window } = useScope();
  const isPaused = paused.use();
  const isDark = theme.use() === 'dark';
  const [searching, setSearching] = useState(false);
  useLayoutEffect(() => {
    const open = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof Element && event.target.closest('input:not([type=checkbox]), textarea, dialog');
      if (event.key !== '/' || event.ctrlKey || event.metaKey || isTyping) return;
      event.preventDefault();
      setSearching(true);
    };
    document.addEventListener('keydown', open);
    return () => document.removeEventListener('keydown', open);
  }, []);

  return (
    <header class="topbar">
      <button class="search-button" aria-label="Search" aria-keyshortcuts="/" onClick={() => setSearching(true)}>
        <Icon name="search" /><span>Search</span><kbd aria-hidden="true">/</kbd>
      </button>
      <DatacenterPicker />
      <NamespacePicker />
      <Select label="Time window" value={window} options={Object.entries(windows)} onChange={(value) => setParams({ window: value })} />
      <button class={`button live ${isPaused ? '' : 'on'}`} title={isPaused ? 'Resume updates' : 'Pause updates'}
        onClick={() => paused.set(!isPaused)}>
        <span>{isPaused ? 'Paused' : 'Live'}</span>
      </button>
      <IconButton icon={isDark ? 'sun' : 'moon'} label={`Switch to the ${isDark ? 'light' : 'dark'} theme`} onClick={toggleTheme} />
      {searching && <Search onClose={() => setSearching(false)} />}
    </header>
  );
}
