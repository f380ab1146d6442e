import type { ComponentChildren } from 'preact';
import { Command } from './Command';
import { Icon, type IconName } from './Icon';

export function Empty(props: { icon: IconName; title: string; command?: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <span class="glyph"><Icon name={props.icon} /></span>
      <strong>{props.title}</strong>
      {props.children && <p class="muted">{props.children}</p>}
      {props.command && <Command>{props.command}</Command>}
    </div>
  );
}

export const NoServices = () => (
  <Empty icon="service" title="No services yet" command="konsul-proxy sidecar --service web --service-port 8080 --upstream api:9191">
    Start a sidecar beside an app to add it to the mesh. Services that your token may not read are hidden.
  </Empty>
);

export const NoMatch = () => <Empty icon="search" title="Nothing matches the filter" />;
