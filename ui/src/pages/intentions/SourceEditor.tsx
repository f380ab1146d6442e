import { Segmented, Select, ServiceField, TextField } from '../../components/Form';
import { Icon, IconButton } from '../../components/Icon';
import { Notice } from '../../components/Notice';
import { Badge } from '../../components/Status';
import { ruleDraft, type RuleDraft, type SourceDraft } from './draft';
import { extraConditions } from './IntentionTable';

const actions = [['allow', 'Allow'], ['deny', 'Deny']] as const;
const pathKinds = [['PathPrefix', 'Prefix'], ['PathExact', 'Exact'], ['PathRegex', 'Regex']] as const;

function Rules({ rules, onChange }: { rules: RuleDraft[]; onChange: (rules: RuleDraft[]) => void }) {
  const row = (rule: RuleDraft, index: number) => {
    const update = (fields: Partial<RuleDraft>) => onChange(rules.with(index, { ...rule, ...fields }));
    const move = (to: number) => onChange(rules.toSpliced(index, 1).toSpliced(to, 0, rule));
    const extra = extraConditions(rule.stored);
    return (
      <div key={rule.id} class="form-row" role="group" aria-label={`Rule ${index + 1}`}>
        <Select label="Action" labeled value={rule.action} options={actions} onChange={(action) => update({ action })} />
        <TextField label="Methods" class="narrow" placeholder="Any" value={rule.methods} onInput={(methods) => update({ methods })} />
        <Select label="Match" labeled value={rule.match} options={pathKinds} onChange={(match) => update({ match })} />
        <TextField label="Path" placeholder="Any" value={rule.path} onInput={(path) => update({ path })} />
        <div class="actions joined">
          <IconButton icon="up" label="Move the rule up" disabled={index === 0} onClick={() => move(index - 1)} />
          <IconButton icon="down" label="Move the rule down" disabled={index === rules.length - 1} onClick={() => move(index + 1)} />
          <IconButton icon="close" label="Remove the rule" disabled={rules.length === 1}
            onClick={() => onChange(rules.toSpliced(index, 1))} />
        </div>
        {extra.length > 0 && <p class="inline muted small full">Also requires {extra.map((text, at) => <Badge key={at}>{text}</Badge>)}</p>}
      </div>
    );
  };
  return (
    <div class="rules stack">
      {rules.map(row)}
      <div class="actions">
        <button class="button" onClick={() => onChange([...rules, ruleDraft()])}><Icon name="plus" />Add rule</button>
        <span class="muted small">
          The first matching rule decides. Any other request is denied if a less specific intention or the default policy denies it.
        </span>
      </div>
    </div>
  );
}

interface SourceEditorProps {
  source: SourceDraft;
  highlighted: boolean;
  allowRules: boolean;
  /** Null removes the source. */
  onChange: (source: SourceDraft | null) => void;
}

export function SourceEditor({ source, highlighted, allowRules, onChange }: SourceEditorProps) {
  const update = (fields: Partial<SourceDraft>) => onChange({ ...source, ...fields });
  const setMode = (mode: SourceDraft['mode']) => update({ mode, rules: source.rules.length > 0 ? source.rules : [ruleDraft()] });
  return (
    <li class={highlighted ? 'highlighted' : ''}>
      <div class="stack" role="group" aria-label={`Source ${source.name}`}>
        <div class="form-row">
          <ServiceField label="Service" placeholder="web, prod/web or prod/*" value={source.name} onInput={(name) => update({ name })} />
          <Segmented label="Decision" value={source.mode} options={allowRules ? [...actions, ['l7', 'By request']] : actions}
            onChange={setMode} />
          <TextField label="Description" value={source.description} onInput={(description) => update({ description })} />
          <IconButton icon="trash" label="Remove the source" onClick={() => onChange(null)} />
        </div>
        {source.mode === 'l7' ? <Rules rules={source.rules} onChange={(rules) => update({ rules })} /> : source.stored.Permissions && (
          <Notice status="warning">Applying removes this source’s request rules. Choose “By request” to keep them.</Notice>
        )}
      </div>
    </li>
  );
}
