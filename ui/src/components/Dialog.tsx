import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';

/** A modal dialog, open while it is rendered. The browser traps the focus and gives it back. Without `onClose`, it stays open. */
export function Dialog(props: { title: string; class?: string; onClose?: () => void; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  // A browser lets Escape close any dialog.
  const reopen = () => dialog.current?.isConnected && dialog.current.showModal();
  return (
    <dialog ref={dialog} class={props.class} aria-labelledby={titleId} onClose={props.onClose ?? reopen}
      onPointerDown={(event) => event.target === dialog.current && props.onClose?.()}>
      <div><h2 id={titleId}>{props.title}</h2>{props.children}</div>
    </dialog>
  );
}
