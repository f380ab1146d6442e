import { intentionsUrl, type IntentionsEntry } from '../../api/intentions';
import { useApi } from '../../api/useQuery';
import { editorHref, href, useScope } from '../../lib/router';
import { Empty, NoMatch } from '../../components/Empty';
import { Filter, useFilter } from '../../components/Form';
import { Icon } from '../../components/Icon';
import { Loaded } from '../../components/Notice';
import { Page } from '../../components/Page';
import { matches } from '../../lib/names';
import { flatten, IntentionTable } from './IntentionTable';

const noIntentions = (
  <Empty icon="shield" title="No intentions yet" command="konsulctl intention create --allow web api">
    The default intention policy decides every call. Create an intention, or let the observed traffic suggest them.
  </Empty>
);

export function IntentionsPage() {
  const query = useApi<IntentionsEntry[]>(intentionsUrl(useScope().ns), 10_000);
  const filter = useFilter();
  const actions = (
    <>
      <Filter label="Filter intentions" />
      <a class="button" href={href('intentions/suggest')}><Icon name="pulse" />Suggest from traffic</a>
      <a class="button primary" href={editorHref()}><Icon name="plus" />New intention</a>
    </>
  );
  return (
    <Page title="Intentions" summary="Which services may call which" actions={actions}>
      <div class="card">
        <Loaded query={query}>
          {(entries) => (
            <IntentionTable label="Intentions" empty={entries.length > 0 ? <NoMatch /> : noIntentions}
              rows={flatten(entries).filter((row) => matches(filter, row.source, row.destination, row.stored.Description ?? ''))} />
          )}
        </Loaded>
      </div>
    </Page>
  );
}
