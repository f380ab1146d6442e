import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { CallStats, MapEdge, MapNode, ServiceMap } from '../../api/mesh.generated';
import { latencyOf } from '../../api/traffic';
import { editorHref, href, serviceHref } from '../../lib/router';
import { Icon, IconButton } from '../../components/Icon';
import { Notice } from '../../components/Notice';
import { Facts } from '../../components/Page';
import { Denied, Flags, SuccessRate, throughput } from '../../components/Stats';
import { Badge, healthOutcome, Status } from '../../components/Status';
import { count, latency, plural } from '../../lib/format';
import { isExternalHost, isPeered } from '../../lib/names';
import { edgeId, edgeLabel, edgeState, isSelected, type Selection } from './model';

interface PanelProps {
  map: ServiceMap;
  selection: NonNullable<Selection>;
  label: (id: string) => string;
  onSelect: (selection: Selection) => void;
}

const maxPeers = 30;
const tones = { critical: 'error', denied: 'error', failing: 'warning', healthy: '', idle: '' } as const;

function Figures({ stats }: { stats: CallStats }) {
  return (
    <>
      <Facts facts={{
        Rate: throughput(stats),
        Success: <SuccessRate stats={stats} />,
        Denied: <Denied stats={stats} />,
        p50: latency(latencyOf(stats, 50)),
        p95: latency(latencyOf(stats, 95)),
        p99: latency(latencyOf(stats, 99)),
        ...(stats.Turns?.Waiting ? { 'Oldest wait': latency(stats.Turns.OldestWaitMs) } : {}),
      }} />
      <Flags stats={stats} />
    </>
  );
}

function NodeDetails({ node, map, label, onSelect }: PanelProps & { node: MapNode }) {
  const peers = (title: string, own: 'Source' | 'Destination', other: 'Source' | 'Destination') => {
    const edges = map.Edges.filter((edge) => edge[own] === node.ID)
      .sort((a, b) => b.Stats.Denied - a.Stats.Denied || b.Stats.Errors - a.Stats.Errors);
    return edges.length > 0 && (
      <div class="peers">
        <h3>{title}</h3>
        {edges.slice(0, maxPeers).map((edge) => (
          <button key={edgeId(edge)} onClick={() => onSelect({ from: edge.Source, to: edge.Destination })}>
            <span class="truncate grow">{label(edge[other])}</span>{' '}
            <Badge tone={tones[edgeState(edge.Stats)]}>{edgeLabel(edge.Stats) || 'idle'}</Badge>
          </button>
        ))}
        {edges.length > maxPeers && <p class="muted small">and {count(edges.length - maxPeers)} more</p>}
      </div>
    );
  };
  return (
    <>
      <div class="inline">
        <Status status={healthOutcome[node.Health]}>{node.Health}</Status>
        <Badge>{node.Kind === 'group' ? plural(node.Services, 'service') : node.Kind}</Badge>
      </div>
      <div class="actions">
        {node.Kind === 'group' && <a class="button primary" href={href('map', { group: node.ID })}>Open group</a>}
        {isService(node) && <a class="button primary" href={serviceHref(node.ID)}>Open service</a>}
        {isService(node) && <a class="button" href={href('map', { focus: node.ID })}><Icon name="fit" />Focus</a>}
      </div>
      <Figures stats={node.Stats} />
      {peers('Callers', 'Destination', 'Source')}
      {peers('Upstreams', 'Source', 'Destination')}
    </>
  );
}

const isService = ({ ID, Kind }: MapNode) => Kind === 'service' || Kind === 'gateway' || (Kind === 'external' && isPeered(ID));

function EdgeDetails({ edge: { Source, Destination, Stats }, map }: { edge: MapEdge; map: ServiceMap }) {
  const groups = map.Nodes.filter((node) => node.Kind === 'group' && (node.ID === Source || node.ID === Destination));
  const isLocal = !isPeered(Destination);
  return (
    <>
      {Stats.Denied > 0 && <Notice status="error">{plural(Stats.Denied, 'call')} denied</Notice>}
      <div class="actions">
        {groups.map((group) => <a key={group.ID} class="button" href={href('map', { group: group.ID })}>Open {group.Label}</a>)}
        {groups.length === 0 && Source && !isExternalHost(Destination) && (
          <>
            <a class="button primary" href={serviceHref(Destination, { tab: 'explain', source: Source })}>Explain</a>
            {isLocal && <a class="button" href={editorHref(Destination, Source)}>Edit intention</a>}
            {isLocal && <a class="button" href={serviceHref(Destination, { tab: 'tap', source: Source })}>Tap</a>}
          </>
        )}
      </div>
      <Figures stats={Stats} />
    </>
  );
}

function Frame({ title, onClose, children }: { title: string; onClose: () => void; children: ComponentChildren }) {
  const panel = useRef<HTMLElement>(null);
  const opener = useRef<HTMLElement | null>(null);
  useLayoutEffect(() => {
    const focused = document.activeElement;
    if (focused instanceof HTMLElement && focused !== document.body && !panel.current?.contains(focused)) opener.current = focused;
    panel.current?.focus({ preventScroll: true });
    panel.current?.scrollIntoView({ block: 'nearest' });
  }, [title]);
  const close = () => {
    opener.current?.focus();
    onClose();
  };
  return (
    <section class="map-panel stack" ref={panel} tabIndex={-1} aria-label="Details"
      onKeyDown={(event) => event.key === 'Escape' && close()}>
      <div class="spread"><h2>{title}</h2><IconButton icon="close" label="Close the details" onClick={close} /></div>
      {children}
    </section>
  );
}

export function Panel(props: PanelProps) {
  const { map, selection, label, onSelect } = props;
  const node = 'node' in selection && map.Nodes.find(({ ID }) => ID === selection.node);
  const edge = 'from' in selection && map.Edges.find((other) => isSelected(other, selection));
  const title = 'node' in selection ? label(selection.node) : `${label(selection.from)} → ${label(selection.to)}`;
  return (
    <Frame title={title} onClose={() => onSelect(null)}>
      {node && <NodeDetails {...props} node={node} />}
      {edge && <EdgeDetails edge={edge} map={map} />}
      {!node && !edge && <p class="muted">This is not part of the map in this time window.</p>}
    </Frame>
  );
}
