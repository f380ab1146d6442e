import { useState } from 'preact/hooks';
import type { CallExplanation } from '../../api/mesh.generated';
import { useApi } from '../../api/useQuery';
import { editorHref, route, setParams } from '../../lib/router';
import { Fix, Prose } from '../../components/Command';
import { Empty } from '../../components/Empty';
import { Form, ServiceField, TextField } from '../../components/Form';
import { Loaded, Notice } from '../../components/Notice';
import { Status } from '../../components/Status';
import { shellWord } from '../../lib/format';
import { withParams } from '../../lib/url';

function Steps({ url }: { url: string }) {
  return (
    <Loaded query={useApi<CallExplanation>(url)}>
      {({ Source, Destination, Success, FailedStep, Steps }) => (
        <div class="card-body stack">
          <Notice status={Success ? 'ok' : 'error'}
            title={Success ? `${Source} can call ${Destination}` : `The call from ${Source} fails at the ${FailedStep} step`}
            action={FailedStep === 'intention' && <a class="button" href={editorHref(Destination, Source)}>Edit intention</a>} />
          <ol class="steps">
            {Steps.map((step) => (
              <li key={step.Name}>
                <Status status={step.Status} />
                <strong>{step.Name}</strong>
                <div>
                  <p class={step.Status === 'skipped' ? 'muted' : ''}><Prose>{step.Message}</Prose></p>
                  {step.Details.map((detail, index) => <p key={index} class="muted small"><Prose>{detail}</Prose></p>)}
                  <Fix>{step.Fix}</Fix>
                </div>
              </li>
            ))}
          </ol>
        </div>
      )}
    </Loaded>
  );
}

export function ExplainTab({ name }: { name: string }) {
  const { source = '', method = '', path = '' } = route.use().params;
  const [call, setCall] = useState({ source, method, path });
  return (
    <div class="card">
      <Form class="toolbar" onSubmit={() => setParams({ ...call, source: call.source.trim() })}>
        <ServiceField label="Source" value={call.source} onInput={(value) => setCall({ ...call, source: value })} required />
        <TextField label="Method" class="narrow" placeholder="GET" value={call.method}
          onInput={(value) => setCall({ ...call, method: value.trim() })} />
        <TextField label="Path" placeholder="/" value={call.path} onInput={(value) => setCall({ ...call, path: value })} />
        <button class="button primary">Explain</button>
      </Form>
      {source ? <Steps url={withParams('/v1/mesh/explain', { source, destination: name, method, path })} /> : (
        <Empty icon="search" title="Follow a call step by step" command={`konsulctl explain SOURCE ${shellWord(name)}`}>
          Choose a source to check its upstream, route, endpoints, intention and rate limit. No request is sent.
        </Empty>
      )}
    </div>
  );
}
