import { healthUrl, type Instance } from '../../api/catalog';
import { list } from '../../api/client';
import { useQuery } from '../../api/useQuery';
import { errorTitle } from '../../components/Notice';
import { Health } from '../services/Health';

const isHealthy = ({ Checks }: Instance) => Checks.every((check) => check.Status !== 'critical');

/** The health of a local or an imported service's instances. */
export function InstanceHealth({ service }: { service: string }) {
  const { data, error } = useQuery(service, (signal) => list<Instance>(healthUrl('service', service), signal), 15_000);
  if (error) return <span class="muted" title={error.message}>{errorTitle(error)}</span>;
  if (!data) return <span class="muted">Loading…</span>;
  if (data.partial) return <span class="muted">Needs node:read</span>;
  return <Health service={{ Instances: data.items.length, Healthy: data.items.filter(isHealthy).length }} />;
}
