import type { ServiceTraffic, ServiceTrafficReport } from '../../api/mesh.generated';
import { useApi } from '../../api/useQuery';
import { useScope } from '../../lib/router';
import { NoMatch, NoServices } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Gaps, Loaded } from '../../components/Notice';
import { Page } from '../../components/Page';
import { ServiceLink, statColumns } from '../../components/Stats';
import { Table, type Column } from '../../components/Table';
import { plural } from '../../lib/format';
import { matches } from '../../lib/names';
import { withParams } from '../../lib/url';
import { Health, Meshed } from './Health';

const columns: Column<ServiceTraffic>[] = [
  { header: 'Service', sort: (service) => service.Name, cell: (service) => <ServiceLink name={service.Name} /> },
  { header: 'Instances', sort: (service) => service.Healthy / (service.Instances || 1), cell: (service) => <Health service={service} /> },
  { header: 'Mesh', optional: true, sort: (service) => service.Meshed, cell: (service) => <Meshed service={service} /> },
  ...statColumns,
];

export function ServicesPage() {
  const query = useApi<ServiceTrafficReport>(withParams('/v1/mesh/traffic/services', useScope()));
  const filter = useFilter();
  return (
    <Page title="Services" summary={`${query.data ? plural(query.data.Services.length, 'service') : 'Services'}; rates are inbound`}
      actions={<Filter label="Filter services" />}>
      {query.data && <Gaps window={query.data.Window} />}
      <div class="card">
        <Loaded query={query}>
          {({ Services }) => (
            <Table label="Services" columns={columns} rows={Services.filter((service) => matches(filter, service.Name))}
              rowKey={(service) => service.Name} empty={Services.length > 0 ? <NoMatch /> : <NoServices />} />
          )}
        </Loaded>
      </div>
    </Page>
  );
}
