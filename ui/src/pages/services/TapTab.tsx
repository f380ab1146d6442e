import { useRef, useState } from 'preact/hooks';
import { toError } from '../../api/client';
import type { TappedRequest } from '../../api/mesh.generated';
import { tap } from '../../api/tap';
import { useAbortable, visible } from '../../api/useQuery';
import { route } from '../../lib/router';
import { Empty } from '../../components/Empty';
import { Form, ServiceField, TextField } from '../../components/Form';
import { ErrorNotice } from '../../components/Notice';
import { Flag, ServiceLink } from '../../components/Stats';
import { Badge } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { Time } from '../../components/Time';
import { bytes, latency, shellWord } from '../../lib/format';
import type { Params } from '../../lib/url';

type Row = TappedRequest & { id: number };

const maxRows = 100;

function Response({ event: { Status: status, GrpcStatus: grpc, Flag: flag } }: { event: TappedRequest }) {
  return (
    <span class="inline">
      {status > 0 && <Badge tone={status >= 500 ? 'error' : status >= 400 ? 'warning' : 'ok'}>{status}</Badge>}
      {grpc ? <Badge tone="warning">gRPC {grpc}</Badge> : null}
      {flag && flag !== '-' && <Flag flag={flag} />}
    </span>
  );
}

const columns: Column<Row>[] = [
  { header: 'Time', cell: (event) => <Time value={event.Time} exact /> },
  { header: 'Direction', optional: true, cell: (event) => event.Direction },
  { header: 'Source', cell: (event) => <ServiceLink name={event.Source} /> },
  { header: 'Destination', cell: (event) => <ServiceLink name={event.Destination} /> },
  { header: 'Request', cell: (event) => <code class="wrap">{event.Method ? `${event.Method} ${event.Path}` : event.Protocol}</code> },
  { header: 'Response', cell: (event) => <Response event={event} /> },
  { header: 'Duration', numeric: true, cell: (event) => latency(event.DurationMs) },
  { header: 'Size', numeric: true, optional: true, cell: (event) => bytes(event.ResponseBytes) },
];

export function TapTab({ name }: { name: string }) {
  const [form, setForm] = useState({ from: route.get().params.source ?? '', method: '', path: '', 'min-status': '' });
  const [running, setRunning] = useState<Params | null>(null);
  const [rows, setRows] = useState<Row[]>([]);
  const [error, setError] = useState<Error>();
  const nextId = useRef(0);
  const isVisible = visible.use();

  useAbortable((signal) => {
    if (!running || !isVisible) return;
    const receive = (events: TappedRequest[]) => {
      const added = events.map((event) => ({ ...event, id: nextId.current++ })).reverse();
      if (added.length > 0) setRows((last) => [...added, ...last].slice(0, maxRows));
    };
    void tap({ service: name, ...running }, signal, receive).then((reason) => new Error(reason), toError).then((end) => {
      if (signal.aborted) return;
      setError(end);
      setRunning(null);
    });
  }, [running, isVisible]);

  const toggle = () => {
    if (!running) setRows([]);
    setError(undefined);
    setRunning(running ? null : form);
  };
  const field = (key: keyof typeof form) => ({ value: form[key], onInput: (value: string) => setForm({ ...form, [key]: value.trim() }) });
  const empty = running ? <Empty icon="pulse" title="Waiting for requests…" /> : (
    <Empty icon="pulse" title="Watch requests as they happen" command={`konsulctl tap ${shellWord(name)}`}>
      A tap shows a sample of the calls that pass through this service’s proxies. It needs service:write.
    </Empty>
  );
  return (
    <div class="card">
      <Form class="toolbar" onSubmit={toggle}>
        <fieldset disabled={running !== null}>
          <ServiceField label="Source" placeholder="Any" {...field('from')} />
          <TextField label="Method" class="narrow" placeholder="Any" {...field('method')} />
          <TextField label="Path prefix" placeholder="/" {...field('path')} />
          <TextField label="Minimum status" class="narrow" placeholder="Any" {...field('min-status')} />
        </fieldset>
        <button class={`button ${running ? '' : 'primary'}`}>{running ? 'Stop' : 'Start'}</button>
      </Form>
      {error && <ErrorNotice error={error} />}
      <Table label="Tapped requests" columns={columns} rows={rows} rowKey={(row) => row.id} pageSize={maxRows} empty={empty} />
    </div>
  );
}
