import type { Outcome } from '../../api/diagnostics';
import type { Peering } from '../../api/peerings';
import { Status } from '../../components/Status';
import { sentenceCase } from '../../lib/format';

const states: Record<string, { status: Outcome; meaning: string } | undefined> = {
  PENDING: { status: 'warning', meaning: 'The peer has not used the peering token yet.' },
  ESTABLISHING: { status: 'warning', meaning: 'The first stream has yet to open.' },
  ACTIVE: { status: 'ok', meaning: '' },
  FAILING: { status: 'error', meaning: 'There is no stream to the peer. Calls continue with the last known instances.' },
  TERMINATED: { status: 'error', meaning: 'The peer has deleted the peering, so its services are gone.' },
};

export const PeeringState = ({ peering: { State } }: { peering: Peering }) =>
  <Status status={states[State]?.status ?? 'skipped'}>{sentenceCase(State.toLowerCase())}</Status>;

/** What is wrong with a peering; empty for an active one. */
export const problem = ({ State }: Peering) => states[State]?.meaning ?? '';
