import { useContext, useMemo, useState } from 'preact/hooks';
import { withCallHealth } from '../../api/health';
import { useApi, useQuery } from '../../api/useQuery';
import { Directory } from '../../api/directory';
import type { ServiceMap } from '../../api/mesh.generated';
import { href, navigate, route, serviceHref, setParams, useScope } from '../../lib/router';
import { Empty, NoServices } from '../../components/Empty';
import { Form, Segmented, ServiceField } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { Gaps, Loaded } from '../../components/Notice';
import { Page } from '../../components/Page';
import { count, plural } from '../../lib/format';
import { bestMatches, isPeered } from '../../lib/names';
import { withParams } from '../../lib/url';
import { Legend } from './Legend';
import { MapTables } from './MapTables';
import { isDetailed, type Selection } from './model';
import { Panel } from './Panel';

/** The graph libraries are most of the UI's code, so only this page loads them. */
export const loadCanvas = () => import('./Canvas');

const select = (selection: Selection) => setParams({ node: null, from: null, to: null, ...selection });

function describe({ TotalServices, Aggregated, Nodes, Edges, OmittedEdges }: ServiceMap) {
  const groups = Nodes.filter((node) => node.Kind === 'group').length;
  const nodes = Aggregated ? `${plural(TotalServices, 'service')} in ${plural(groups, 'group')}` : plural(Nodes.length, 'service');
  return `${nodes}, ${plural(Edges.length, 'edge')}${OmittedEdges > 0 ? ` (${count(OmittedEdges)} more not shown)` : ''}`;
}

/** Selects a service that is on the map, and focuses on one that is not. */
function Find({ map }: { map?: ServiceMap }) {
  const [text, setText] = useState('');
  const names = useContext(Directory);
  const find = () => {
    const shown = map?.Nodes.filter((node) => node.Kind !== 'group').map((node) => node.ID) ?? [];
    const name = bestMatches(text, [...shown, ...names], 1)[0] ?? text.trim();
    if (shown.includes(name)) select({ node: name });
    else navigate(href('map', { focus: name, node: name }));
    setText('');
  };
  return (
    <Form class="filter" onSubmit={find}>
      <Icon name="search" />
      <ServiceField label="Find a service" placeholder="Find a service" value={text} onInput={setText} required />
    </Form>
  );
}

export function MapPage() {
  const { ns, window } = useScope();
  const { focus, group, view, node, from = '', to } = route.use().params;
  const query = useApi<ServiceMap>(withParams('/v1/mesh/traffic/map', { ns, window, focus, group }));
  const data = useMemo(() => query.data && withCallHealth(query.data), [query.data]);
  const drawing = useQuery('canvas', loadCanvas, 0);
  const labels = useMemo(() => new Map(query.data?.Nodes.map(({ ID, Label }) => [ID, Label])), [query.data]);
  const label = (id: string) => labels.get(id) ?? id;
  const selection: Selection = node ? { node } : to ? { from, to } : null;

  const content = (map: ServiceMap) => {
    if (map.Nodes.length === 0) return focus || group ? <Empty icon="search" title="Nothing to show in this view" /> : <NoServices />;
    const detailed = isDetailed(map);
    const shown = JSON.stringify([ns, focus, group]);
    const open = (id: string) => {
      const kind = map.Nodes.find(({ ID }) => ID === id)?.Kind;
      if (kind !== 'external' || isPeered(id)) navigate(kind === 'group' ? href('map', { group: id }) : serviceHref(id));
    };
    return (
      <>
        <div class="map-body">
          {view === 'table' ? <MapTables map={map} label={label} onSelect={select} /> : (
            <Loaded query={drawing}>
              {({ Canvas }) => (
                <Canvas key={`${detailed} ${shown}`} map={map} view={shown} detailed={detailed} selection={selection} onSelect={select}
                  onOpen={open} />
              )}
            </Loaded>
          )}
          {selection && <Panel map={map} selection={selection} label={label} onSelect={select} />}
        </div>
        {view !== 'table' && <Legend detailed={detailed} />}
      </>
    );
  };
  const actions = (
    <>
      {(focus || group) && <a class="button" href={href('map', { view })}><Icon name="left" />Whole mesh</a>}
      <Find map={query.data} />
      <Segmented label="View" value={view === 'table' ? 'table' : ''} options={[['', 'Graph'], ['table', 'Table']]}
        onChange={(value) => setParams({ view: value })} />
    </>
  );
  const summary = `${focus ? `Around ${focus}: ` : ''}${query.data ? describe(query.data) : ''}`;
  return (
    <Page title="Service map" class="fill" summary={<>{summary}</>} actions={actions}>
      {query.data && <Gaps window={query.data.Window} />}
      <div class="card map"><Loaded query={{ ...query, data }}>{content}</Loaded></div>
    </Page>
  );
}
