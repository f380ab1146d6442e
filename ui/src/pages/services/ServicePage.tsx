import type { ServiceList } from '../../api/traffic';
import { useApi } from '../../api/useQuery';
import { editorHref, href, route, serviceHref, useScope } from '../../app/router';
import { Icon } from '../../components/Icon';
import { ErrorNotice, Notice } from '../../components/Notice';
import { Page } from '../../components/Page';
import { withParams } from '../../lib/url';
import { ExplainTab } from './ExplainTab';
import { Errors, Health, Meshed } from './Health';
import { InstancesTab } from './InstancesTab';
import { IntentionsTab } from './IntentionsTab';
import { RoutingTab } from './RoutingTab';
import { TapTab } from './TapTab';
import { TrafficTab } from './TrafficTab';

const tabs = [
  { id: 'traffic', label: 'Traffic', View: TrafficTab },
  { id: 'instances', label: 'Instances', View: InstancesTab },
  { id: 'intentions', label: 'Intentions', View: IntentionsTab },
  { id: 'routing', label: 'Routing', View: RoutingTab },
  { id: 'explain', label: 'Explain', View: ExplainTab },
  { id: 'tap', label: 'Tap', View: TapTab },
] as const;

export function ServicePage({ name }: { name: string }) {
  const { params } = route.use();
  const tab = tabs.find(({ id }) => id === params.tab) ?? tabs[0];
  const query = useApi<ServiceList>(withParams('/v1/mesh/traffic/services', { service: name, window: useScope().window }));
  const service = query.data?.Services.find((candidate) => candidate.Name === name);
  const actions = (
    <>
      <a class="button" href={href('map', { focus: name })}><Icon name="map" />Show on the map</a>
      <a class="button" href={editorHref(name)}><Icon name="shield" />Edit intentions</a>
    </>
  );
  return (
    <Page title={name} parent={{ label: 'Services', path: 'services' }} actions={actions}
      summary={<>{service && <><Health service={service} /><Errors service={service} /><Meshed service={service} /></>}</>}>
      <nav class="tabs" aria-label="Service">
        {tabs.map(({ id, label }) => (
          <a key={id} href={serviceHref(name, { tab: id })} aria-current={id === tab.id ? 'page' : undefined}>{label}</a>
        ))}
      </nav>
      {query.error && <ErrorNotice error={query.error} retry={query.reload} />}
      {query.data && !service && <Notice status="warning">No service of this name is registered, or your token may not read it.</Notice>}
      <tab.View name={name} service={service} />
    </Page>
  );
}
