import { useContext, useState } from 'preact/hooks';
import { Dialog } from '../components/Dialog';
import { Icon } from '../components/Icon';
import { bestMatches, matches } from '../lib/names';
import { Directory } from '../api/directory';
import { href, navigate, route, serviceHref } from '../lib/router';
import { sections } from './sections';

/** Finds a page or a service. On the map, it focuses the service instead of leaving. */
export function Search({ onClose }: { onClose: () => void }) {
  const names = useContext(Directory);
  const [text, setText] = useState('');
  const [active, setActive] = useState(0);
  const onMap = route.get().path === 'map';
  const results = [
    ...bestMatches(text, text.trim() ? names : [], 8).map((name) => ({
      label: name,
      icon: 'service' as const,
      kind: onMap ? 'Focus on the map' : 'Service',
      url: onMap ? href('map', { focus: name, node: name }) : serviceHref(name),
    })),
    ...sections.filter(({ label }) => matches(text, label)).map((section) => ({ ...section, kind: 'Page', url: href(section.path) })),
  ];
  const open = (url: string) => {
    onClose();
    navigate(url);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const chosen = results[active];
    if (!chosen || event.isComposing) return;
    if (event.key === 'Enter') open(chosen.url);
    else if (event.key === 'ArrowDown') setActive((active + 1) % results.length);
    else if (event.key === 'ArrowUp') setActive((active + results.length - 1) % results.length);
    else return;
    event.preventDefault();
  };

  return (
    <Dialog title="Search" class="palette" onClose={onClose}>
      <div class="palette-input">
        <Icon name="search" />
        <input type="text" role="combobox" aria-label="Search services and pages" placeholder="Search services and pages" autofocus
          autocomplete="off" spellcheck={false} aria-expanded={results.length > 0} aria-controls="search-results"
          aria-activedescendant={results[active] && `search-result-${active}`} value={text} onKeyDown={onKeyDown}
          onInput={(event) => {
            setText(event.currentTarget.value);
            setActive(0);
          }} />
        <kbd>Esc</kbd>
      </div>
      <ul id="search-results" role="listbox" aria-label="Results" hidden={results.length === 0}>
        {results.map((result, index) => (
          <li key={result.url} id={`search-result-${index}`} role="option" aria-selected={index === active}
            onPointerMove={() => setActive(index)} onClick={() => open(result.url)}>
            <Icon name={result.icon} /><span class="truncate">{result.label}</span><small>{result.kind}</small>
          </li>
        ))}
      </ul>
      {results.length === 0 && <p class="muted" role="status">No service or page matches.</p>}
    </Dialog>
  );
}
