import { isFailingCheck, type Check } from '../../api/catalog';
import { Status } from '../../components/Status';
import { plural } from '../../lib/format';

const ranks = { passing: 0, warning: 1, critical: 2 };

export const severity = (checks: Check[]) =>
  checks.filter(isFailingCheck).reduce((worst, check) => Math.max(worst, ranks[check.Status]), 0);

export function Health({ checks }: { checks: Check[] }) {
  const failing = checks.filter(isFailingCheck);
  if (failing.length === 0) return <Status status="ok">Healthy</Status>;
  return <Status status={severity(failing) === ranks.critical ? 'error' : 'warning'}>{plural(failing.length, 'failing check')}</Status>;
}
