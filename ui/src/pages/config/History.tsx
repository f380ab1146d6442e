import { useState } from 'preact/hooks';
import type { Written } from '../../api/client';
import { entryText, type Revision } from '../../api/history';
import { hrefWith, route, setParams } from '../../lib/router';
import { authorship, ChangeNote } from '../../components/Changes';
import { Select } from '../../components/Form';
import { Notice, ServerWarning } from '../../components/Notice';
import { Card } from '../../components/Page';
import { Badge } from '../../components/Status';
import { Time } from '../../components/Time';
import { Content, Diff } from './Diff';
import { isUndone, rollbackCandidate } from './revisions';
import { RollbackDialog } from './RollbackDialog';

function Item({ revision, all, isShown }: { revision: Revision; all: Revision[]; isShown: boolean }) {
  return (
    <li class={isShown ? 'highlighted' : ''}>
      <div class="spread">
        <span class="inline">
          <a class="name" href={hrefWith({ revision: revision.Revision, base: null })} aria-current={isShown}>
            Revision {revision.Revision}
          </a>
          {revision === all[0] && <Badge tone="accent">Current</Badge>}
          {isUndone(revision, all) && <Badge tone="warning">Undone</Badge>}
        </span>
        {revision.Time && <span class="muted small"><Time value={revision.Time} /></span>}
      </div>
      <p class="muted small" title={revision.Actor}>{revision.Time ? authorship(revision) : 'Written before the history began'}</p>
      <div class="small"><ChangeNote change={revision} /></div>
    </li>
  );
}

export function History({ revisions, newest, reload }: { revisions: Revision[]; newest: Revision; reload: () => void }) {
  const { params } = route.use();
  const [target, setTarget] = useState<Revision>();
  const [restored, setRestored] = useState<{ revision: Revision; warning?: string }>();
  const numbered = (text?: string) => revisions.find((revision) => String(revision.Revision) === text);
  const shown = numbered(params.revision) ?? newest;
  const previous = revisions[revisions.indexOf(shown) + 1];
  const others = revisions.filter((revision) => revision !== shown);
  const base = others.find((other) => other === numbered(params.base)) ?? previous ?? others[0];
  const candidate = shown === newest ? rollbackCandidate(revisions) : shown;

  const close = (written?: Written<Revision>) => {
    setTarget(undefined);
    reload();
    if (!written || !target) return;
    setRestored({ revision: target, warning: written.warning });
    setParams({ revision: null, base: null });
  };
  const rollback = candidate && entryText(candidate.Entry) !== entryText(newest.Entry) && (
    <button class="button" onClick={() => setTarget(candidate)}>Roll back to revision {candidate.Revision}</button>
  );
  const picker = base && (
    <Select label="Compare with" value={String(base.Revision)} onChange={(value) => setParams({ base: value })}
      options={others.map((other) => [String(other.Revision), `From revision ${other.Revision}`])} />
  );
  return (
    <>
      {restored && <Notice status="ok">Revision {restored.revision.Revision} was restored.</Notice>}
      <ServerWarning text={restored?.warning} />
      {params.revision && !numbered(params.revision) && (
        <Notice status="warning">Revision {params.revision} is not in the history, so the current one is shown.</Notice>
      )}
      <div class="grid browser">
        <Card title="History" actions={rollback}>
          <ol class="rows revisions">
            {revisions.map((one) => <Item key={one.Revision} revision={one} all={revisions} isShown={one === shown} />)}
          </ol>
        </Card>
        <div class="stack">
          {base && (
            <Card title={`Differences in revision ${shown.Revision}`} actions={picker}>
              <div class="card-body"><Diff before={base.Entry} after={shown.Entry} /></div>
            </Card>
          )}
          {shown.Entry && (
            <Card title={`Content of revision ${shown.Revision}`}><div class="card-body"><Content entry={shown.Entry} /></div></Card>
          )}
        </div>
      </div>
      {target && <RollbackDialog newest={newest} target={target} isUndone={isUndone(target, revisions)} onClose={close} />}
    </>
  );
}
