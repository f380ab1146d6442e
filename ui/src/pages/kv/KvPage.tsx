import { listKeys } from '../../api/kv';
import { useQuery } from '../../api/useQuery';
import { href, route, useScope } from '../../lib/router';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { Loaded } from '../../components/Notice';
import { Page } from '../../components/Page';
import { Table, type Column } from '../../components/Table';
import { shellWord } from '../../lib/format';
import { matches } from '../../lib/names';
import { KeyEditor } from './KeyEditor';
import { folderOf } from './keys';

function Breadcrumbs({ prefix }: { prefix: string }) {
  const folders = prefix.split('/').slice(0, -1);
  return (
    <nav class="breadcrumbs" aria-label="Folder">
      <a href={href('kv')}>All keys</a>
      {folders.map((name, index) => (
        <a key={index} href={href('kv', { prefix: `${folders.slice(0, index + 1).join('/')}/` })}>{name || '(empty)'}</a>
      ))}
    </nav>
  );
}

function KeyLink({ name, prefix }: { name: string; prefix: string }) {
  const isFolder = name.endsWith('/') && name !== prefix;
  return (
    <a class="key" href={href('kv', isFolder ? { prefix: name } : { key: name })} aria-current={name === route.get().params.key}>
      <Icon name={isFolder ? 'folder' : 'file'} /><span>{name.slice(prefix.length) || '(this folder’s own key)'}</span>
    </a>
  );
}

export function KvPage() {
  const { params } = route.use();
  const [scope, filter] = [useScope(), useFilter()];
  const ns = scope.ns === '*' ? 'default' : scope.ns;
  const prefix = folderOf(params.key ?? params.prefix ?? '');
  const query = useQuery(`${ns} ${prefix}`, (signal) => listKeys(ns, prefix, signal), 10_000);
  const columns: Column<string>[] = [{ header: 'Name', cell: (key) => <KeyLink name={key} prefix={prefix} /> }];
  const command = `konsulctl kv set ${ns === 'default' ? '' : `--namespace ${shellWord(ns)} `}${shellWord(`${prefix}color`)} blue`;
  const empty = <Empty icon="key" title="No keys here" command={command}>Create one with New key, or run:</Empty>;
  const actions = (
    <>
      <Filter label="Filter this folder" />
      <a class="button primary" href={href('kv', { prefix, new: true })}><Icon name="plus" />New key</a>
    </>
  );
  return (
    <Page title="Key/value" summary={`Keys in the namespace ${ns}`} actions={actions}>
      <div class={params.key || params.new ? 'grid browser' : ''}>
        <div class="card keys">
          <Breadcrumbs prefix={prefix} />
          <Loaded query={query}>
            {(keys) => (
              <Table key={prefix} label="Keys" columns={columns} rows={keys.filter((key) => matches(filter, key.slice(prefix.length)))}
                rowKey={(key) => key} empty={keys.length > 0 ? <NoMatch /> : empty} />
            )}
          </Loaded>
        </div>
        {(params.key || params.new) && (
          <KeyEditor key={`${ns} ${params.key ?? ''}`} ns={ns} name={params.key} prefix={prefix} onWritten={query.reload} />
        )}
      </div>
    </Page>
  );
}
