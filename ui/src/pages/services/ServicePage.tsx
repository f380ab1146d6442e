import type { ServiceTraffic, ServiceTrafficReport } from '../../api/mesh.generated';
import { useApi } from '../../api/useQuery';
import { editorHref, href, peeringHref, route, serviceHref, useScope } from '../../lib/router';
import { Icon } from '../../components/Icon';
import { ErrorNotice, Notice } from '../../components/Notice';
import { Page } from '../../components/Page';
import { splitPeer } from '../../lib/names';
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

/** A peer's service has its intentions, routes and proxies in its own mesh. */
const peerTabs = tabs.filter(({ id }) => ['traffic', 'instances', 'explain'].includes(id));

function Summary({ service, peer }: { service: ServiceTraffic; peer: string }) {
  // Nothing is known about the instances of a peer's service that only calls this mesh.
  const knowsInstances = !peer || service.Instances > 0;
  return (
    <>
      {knowsInstances && <Health service={service} />}
      <Errors service={service} />
      {peer ? <a href={peeringHref(peer)}>In the peer {peer}</a> : <Meshed service={service} />}
    </>
  );
}

export function ServicePage({ name }: { name: string }) {
  const { params } = route.use();
  const { peer } = splitPeer(name);
  const shownTabs = peer ? peerTabs : tabs;
  const tab = shownTabs.find(({ id }) => id === params.tab) ?? tabs[0];
  const query = useApi<ServiceTrafficReport>(withParams('/v1/mesh/traffic/services', { service: name, window: useScope().window }));
  const service = query.data?.Services.find((candidate) => candidate.Name === name);
  const actions = (
    <>
      <a class="button" href={href('map', { focus: name })}><Icon name="map" />Show on the map</a>
      {!peer && <a class="button" href={editorHref(name)}><Icon name="shield" />Edit intentions</a>}
    </>
  );
  return (
    <Page title={name} parent={{ label: 'Services', path: 'services' }} actions={actions}
      summary={<>{service && <Summary service={service} peer={peer} />}</>}>
      <nav class="tabs" aria-label="Service">
        {shownTabs.map(({ id, label }) => (
          <a key={id} href={serviceHref(name, { tab: id })} aria-current={id === tab.id ? 'page' : undefined}>{label}</a>
        ))}
      </nav>
      {query.error && <ErrorNotice error={query.error} retry={query.reload} />}
      {query.data && !service && <Notice status="warning">No service of this name is registered, or your token may not read it.</Notice>}
      <tab.View name={name} service={service} />
    </Page>
  );
}
