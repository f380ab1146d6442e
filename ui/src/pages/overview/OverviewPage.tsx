import type { EdgeTrafficReport, ServiceTraffic, ServiceTrafficReport } from '../../api/mesh.generated';
import { isIdle } from '../../api/traffic';
import { useApi } from '../../api/useQuery';
import { href, useScope } from '../../lib/router';
import { Empty, NoServices } from '../../components/Empty';
import { Icon } from '../../components/Icon';
import { Gaps, Loaded } from '../../components/Notice';
import { Card, Page } from '../../components/Page';
import { ServiceLink, statColumns } from '../../components/Stats';
import { Table, type Column } from '../../components/Table';
import { TrafficCharts } from '../../components/TrafficCharts';
import { withParams } from '../../lib/url';
import { Findings } from './Findings';
import { Tiles } from './Tiles';

const columns: Column<ServiceTraffic>[] = [
  { header: 'Service', cell: (service) => <ServiceLink name={service.Name} /> },
  ...statColumns.filter(({ header }) => header !== 'p50' && header !== 'p95').map((column) => ({ ...column, sort: undefined })),
];

const failures = ({ Stats }: ServiceTraffic) => Stats.Errors + Stats.Denied;

const topServices = (services: ServiceTraffic[]) => services
  .filter((service) => !isIdle(service.Stats))
  .sort((a, b) => failures(b) - failures(a) || b.Stats.Requests - a.Stats.Requests)
  .slice(0, 6);

export function OverviewPage() {
  const scope = useScope();
  const services = useApi<ServiceTrafficReport>(withParams('/v1/mesh/traffic/services', scope));
  const edges = useApi<EdgeTrafficReport>(withParams('/v1/mesh/traffic/edges', scope), 15_000);
  return (
    <Page title="Overview" actions={<a class="button" href={href('map')}><Icon name="map" />Open the map</a>}>
      <Tiles services={services} edges={edges.data?.Edges ?? []} />
      {services.data && <Gaps window={services.data.Window} />}
      <TrafficCharts />
      <div class="grid two">
        <Findings edges={edges} />
        <Card title="Top services" actions={<span class="muted small">By failures, then by rate</span>}>
          <Loaded query={services}>
            {({ Services }) => (
              <Table label="Top services" columns={columns} rows={topServices(Services)} rowKey={(service) => service.Name}
                empty={Services.length > 0 ? <Empty icon="pulse" title="All services are idle" /> : <NoServices />} />
            )}
          </Loaded>
        </Card>
      </div>
    </Page>
  );
}
