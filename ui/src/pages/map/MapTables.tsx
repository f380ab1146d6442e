import type { MapEdge, MapNode, ServiceMap } from '../../api/mesh.generated';
import { statColumns } from '../../components/Stats';
import { healthOutcome, Status } from '../../components/Status';
import { Table, type Column } from '../../components/Table';
import { edgeId, type Selection } from './model';

interface TablesProps {
  map: ServiceMap;
  label: (id: string) => string;
  onSelect: (selection: Selection) => void;
}

export function MapTables({ map, label, onSelect }: TablesProps) {
  const edgeColumns: Column<MapEdge>[] = [
    {
      header: 'Edge',
      sort: edgeId,
      cell: ({ Source: from, Destination: to }) => (
        <button class="link" onClick={() => onSelect({ from, to })}>{label(from)} → {label(to)}</button>
      ),
    },
    ...statColumns,
  ];
  const nodeColumns: Column<MapNode>[] = [
    {
      header: 'Node',
      sort: (node) => node.Label,
      cell: (node) => <button class="link" onClick={() => onSelect({ node: node.ID })}>{node.Label}</button>,
    },
    { header: 'Kind', optional: true, sort: (node) => node.Kind, cell: (node) => node.Kind },
    { header: 'Health', sort: (node) => node.Health, cell: ({ Health }) => <Status status={healthOutcome[Health]}>{Health}</Status> },
    ...statColumns,
  ];
  return (
    <div class="map-tables">
      <Table label="Edges" columns={edgeColumns} rows={map.Edges} rowKey={edgeId} pageSize={25} />
      <Table label="Nodes" columns={nodeColumns} rows={map.Nodes} rowKey={(node) => node.ID} pageSize={25} />
    </div>
  );
}
