import { useErrorBoundary } from 'preact/hooks';
import { toError } from '../api/client';
import { restoreSession, session } from '../api/session';
import { Empty } from '../components/Empty';
import { ErrorNotice } from '../components/Notice';
import { Page } from '../components/Page';
import { ClusterPage } from '../pages/cluster/ClusterPage';
import { EditorPage } from '../pages/intentions/EditorPage';
import { IntentionsPage } from '../pages/intentions/IntentionsPage';
import { SuggestPage } from '../pages/intentions/SuggestPage';
import { KvPage } from '../pages/kv/KvPage';
import { MapPage } from '../pages/map/MapPage';
import { OverviewPage } from '../pages/overview/OverviewPage';
import { ProxiesPage } from '../pages/proxies/ProxiesPage';
import { ServicePage } from '../pages/services/ServicePage';
import { ServicesPage } from '../pages/services/ServicesPage';
import { Login } from './Login';
import { href, route } from './router';
import { Shell } from './Shell';

const pages = new Map(Object.entries({
  '': OverviewPage,
  map: MapPage,
  services: ServicesPage,
  intentions: IntentionsPage,
  'intentions/edit': EditorPage,
  'intentions/suggest': SuggestPage,
  kv: KvPage,
  proxies: ProxiesPage,
  cluster: ClusterPage,
}));

function Content({ path }: { path: string }) {
  const [error, retry] = useErrorBoundary(reportError) as [unknown, () => void];
  if (error) return <Page title="This page failed"><ErrorNotice error={toError(error)} retry={retry} /></Page>;
  if (path.startsWith('services/')) return <ServicePage name={path.slice('services/'.length)} />;
  const Found = pages.get(path);
  return Found ? <Found /> : (
    <Page title="Page not found">
      <Empty icon="search" title="There is no such page"><a href={href('')}>Go to the overview</a></Empty>
    </Page>
  );
}

export function App() {
  const current = session.use();
  const { path } = route.use();
  if (current.state === 'loading') return null;
  if (current.state === 'signed-out') return <Login reason={current.reason} />;
  if (current.state === 'failed') {
    return <main class="login"><ErrorNotice error={current.error} retry={() => void restoreSession()} /></main>;
  }
  return <Shell><Content key={path} path={path} /></Shell>;
}
