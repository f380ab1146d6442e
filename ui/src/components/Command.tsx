import { useEffect, useRef, useState } from 'preact/hooks';
import { IconButton } from './Icon';

/** A shell command with a copy button. */
export function Command({ children }: { children: string }) {
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState(false);
  useEffect(() => {
    const timer = copied ? setTimeout(() => setCopied(false), 1500) : undefined;
    return () => clearTimeout(timer);
  }, [copied]);

  const copy = async () => {
    try {
      await navigator.clipboard.writeText(children);
      setCopied(true);
    } catch {
      // The clipboard is unavailable over plain HTTP.
      if (code.current) getSelection()?.selectAllChildren(code.current);
    }
  };
  return (
    <div class="command">
      <code ref={code}>{children}</code>
      <IconButton icon={copied ? 'check' : 'copy'} label={copied ? 'Copied' : 'Copy the command'} onClick={() => void copy()} />
    </div>
  );
}

/** A message from the server, in which `backticks` mark code. */
export function Prose({ children }: { children: string }) {
  return <>{children.split(/`([^`]+)`/).map((part, index) => (index % 2 ? <code key={index}>{part}</code> : part))}</>;
}

export function Fix({ children }: { children: string }) {
  return children ? <p class="fix"><strong>Fix</strong><span><Prose>{children}</Prose></span></p> : null;
}
