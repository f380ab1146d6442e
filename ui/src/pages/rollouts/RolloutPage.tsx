import { useState } from 'preact/hooks';
import type { Written } from '../../api/client';
import type { RolloutReport } from '../../api/mesh.generated';
import { rolloutUrl, type Ending } from '../../api/rollouts';
import { useApi } from '../../api/useQuery';
import { entryHref, route } from '../../lib/router';
import { Prose } from '../../components/Command';
import { Loaded, ServerWarning } from '../../components/Notice';
import { Card, Facts, Page } from '../../components/Page';
import { Badge } from '../../components/Status';
import { Time } from '../../components/Time';
import { count } from '../../lib/format';
import { CanaryCharts } from './CanaryCharts';
import { EndDialog } from './EndDialog';
import { Evidence } from './Evidence';
import { RolloutStatus, state, subject } from './Summary';

function Details({ rollout }: { rollout: RolloutReport }) {
  const { Entries, EndedAt, Refused, Restored } = rollout;
  return (
    <>
      <div class="card">
        <Facts facts={{
          Status: <RolloutStatus rollout={rollout} />,
          Name: rollout.RevisionName || undefined,
          Started: <Time value={rollout.StartedAt} />,
          Ended: EndedAt !== null && <Time value={EndedAt} />,
          'Calls observed': count(rollout.Calls),
          'Started by': rollout.Username || undefined,
          Token: rollout.Actor !== '' && <code title={rollout.Actor}>{rollout.Actor.slice(0, 8)}</code>,
          ID: <code>{rollout.ID}</code>,
        }} />
        <p class="card-footer wrap">
          <Prose>{state(rollout)}</Prose>
          {!EndedAt && <progress aria-label="Progress of the step" value={rollout.ElapsedSeconds} max={rollout.DurationSeconds} />}
        </p>
      </div>
      <CanaryCharts rollout={rollout} />
      <div class="grid two">
        <Evidence rollout={rollout} />
        <Card title="Entries">
          <ul class="rows">
            {Entries.map(({ Kind, Name, Kept }) => (
              <li key={`${Kind} ${Name}`} class="spread">
                <a class="name wrap" href={entryHref(Kind, Name)}>{Kind} {Name}</a>
                {Kept ? <Badge>Kept: predicted denial</Badge> : Restored && <Badge>{Refused ? 'Not written' : 'Restored'}</Badge>}
              </li>
            ))}
          </ul>
        </Card>
      </div>
    </>
  );
}

function View({ id }: { id: string }) {
  const query = useApi<RolloutReport>(rolloutUrl(id));
  const [ending, setEnding] = useState<Ending>();
  const [ended, setEnded] = useState<Written<RolloutReport>>();
  const rollout = ended?.result ?? query.data;

  const close = (result?: Written<RolloutReport>) => {
    setEnding(undefined);
    if (result) setEnded(result);
    else query.reload();
  };
  const actions = rollout?.Status === 'running' && (
    <>
      <button class="button danger" onClick={() => setEnding('abort')}>Abort</button>
      <button class="button" onClick={() => setEnding('promote')}>Promote</button>
    </>
  );
  return (
    <Page title={rollout ? subject(rollout) : 'Rollout'} parent={{ label: 'Rollouts', path: 'rollouts' }} actions={actions}>
      <ServerWarning text={ended?.warning} />
      <Loaded query={{ ...query, data: rollout }}>{(shown) => <Details rollout={shown} />}</Loaded>
      {rollout && ending && <EndDialog rollout={rollout} ending={ending} onClose={close} />}
    </Page>
  );
}

export function RolloutPage() {
  const { id = '' } = route.use().params;
  return <View key={id} id={id} />;
}
