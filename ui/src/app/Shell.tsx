import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { session, signOut } from '../api/session';
import { Icon, Logo } from '../components/Icon';
import { Time } from '../components/Time';
import { Directory, useServiceNames } from '../api/directory';
import { href, mayLeave, route } from '../lib/router';
import { sections } from './sections';
import { TopBar } from './TopBar';

function Account() {
  const current = session.use();
  if (current.state === 'acl-disabled') return <p class="account"><Icon name="unlock" /><span>ACLs are disabled</span></p>;
  const token = current.state === 'signed-in' ? current.token : null;
  const name = token ? token.Username || token.Description || token.AccessorID : 'No token';
  return (
    <div class="account">
      <Icon name={token ? 'lock' : 'unlock'} />
      <span>
        <span class="truncate" title={name}>{name}</span>
        {token?.ExpirationTime && <small>Expires <Time value={token.ExpirationTime} /></small>}
      </span>
      <button onClick={() => mayLeave() && void signOut()}>{token ? 'Sign out' : 'Sign in'}</button>
    </div>
  );
}

export function Shell({ children }: { children: ComponentChildren }) {
  const { path } = route.use();
  const names = useServiceNames();
  const main = useRef<HTMLElement>(null);
  const shown = useRef(path);
  useLayoutEffect(() => {
    if (shown.current === path) return;
    shown.current = path;
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [path]);

  return (
    <Directory.Provider value={names}>
      <div class="shell">
        <nav class="sidebar" aria-label="Main">
          <button class="skip" onClick={() => main.current?.focus()}>Skip to content</button>
          <a class="brand" href={href('')}><Logo />Konsul Mesh</a>
          <ul>
            {sections.map((section) => (
              <li key={section.path}>
                <a href={href(section.path)} aria-current={path.split('/')[0] === section.path ? 'page' : undefined}>
                  <Icon name={section.icon} />{section.label}
                </a>
              </li>
            ))}
          </ul>
          <Account />
        </nav>
        <TopBar />
        <main ref={main} tabIndex={-1}>{children}</main>
      </div>
    </Directory.Provider>
  );
}
