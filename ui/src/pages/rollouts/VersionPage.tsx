import { useState } from 'preact/hooks';
import type { GuardedVersion } from '../../api/mesh.generated';
import { decideVersion, readVersion, type Decision, type VersionName } from '../../api/rollouts';
import { useQuery } from '../../api/useQuery';
import { route, serviceHref } from '../../lib/router';
import { Empty } from '../../components/Empty';
import { Loaded, Notice } from '../../components/Notice';
import { Facts, Page } from '../../components/Page';
import { count } from '../../lib/format';
import { Details } from './Details';
import { effectOnVersion } from './effects';
import { EndDialog } from './EndDialog';
import { versionStates, VersionStatus, versionSubject } from './Summary';
import { currentRollout } from './versions';

const unknownVersion = (
  <div class="card">
    <Empty icon="refresh" title="No such version">
      This datacenter has no instance of it and has no verdict on it, or your token may not read its service.
    </Empty>
  </div>
);

function VersionDetails({ version }: { version: GuardedVersion }) {
  const rollout = currentRollout(version);
  return (
    <>
      {version.LastResort && (
        <Notice status="warning">This version is not released, but takes the calls because no other instance serves.</Notice>
      )}
      <div class="card">
        <Facts facts={{
          State: <VersionStatus version={version} />,
          Service: <a href={serviceHref(version.Service)}>{version.Service}</a>,
          Instances: count(version.Instances),
        }} />
        <p class="card-footer wrap">{versionStates[version.State]}</p>
      </div>
      {rollout && <Details rollout={rollout} />}
    </>
  );
}

function View({ name }: { name: VersionName }) {
  const subject = versionSubject(name);
  const query = useQuery(subject, (signal) => readVersion(name, signal));
  const [ending, setEnding] = useState<Decision>();
  const state = query.data?.State;

  const close = () => {
    setEnding(undefined);
    query.reload();
  };
  const actions = state !== undefined && state !== 'released' && (
    <>
      {state !== 'rejected' && <button class="button danger" onClick={() => setEnding('abort')}>Abort</button>}
      {state === 'rejected' && <button class="button" onClick={() => setEnding('retry')}>Retry</button>}
      <button class="button" onClick={() => setEnding('promote')}>Promote</button>
    </>
  );
  return (
    <Page title={subject} parent={{ label: 'Rollouts', path: 'rollouts' }} actions={actions}>
      <Loaded query={query}>{(version) => (version ? <VersionDetails version={version} /> : unknownVersion)}</Loaded>
      {ending && (
        <EndDialog subject={subject} noun="version" ending={ending} effect={effectOnVersion(ending, state === 'rejected')}
          send={() => decideVersion(name, ending)} onClose={close} />
      )}
    </Page>
  );
}

export function VersionPage() {
  const { service = '', version = '' } = route.use().params;
  return <View key={`${service} ${version}`} name={{ Service: service, Version: version }} />;
}
