export function Legend({ detailed }: { detailed: boolean }) {
  const edge = (state: string, end: string) => (
    <svg class={`sample ${state}`} viewBox="0 0 34 10" aria-hidden="true"><path d="M0 5h28" /><path class="end" d={end} /></svg>
  );
  const dot = (state: string, shape: string) => (
    <svg class={`sample dot ${state}`} viewBox="0 0 10 10" aria-hidden="true"><path class="end" d={shape} /></svg>
  );
  return (
    <ul class="legend" aria-label="Legend">
      <li>{edge('healthy', 'M27 1l7 4-7 4z')}Traffic</li>
      <li>{edge('failing', 'M27 1l7 4-7 4z')}Over 1% errors</li>
      <li>{edge('critical', 'M27 1l7 4-7 4z')}Over 10% errors</li>
      <li>{edge('denied', 'M30 0h3v10h-3z')}Denied</li>
      {detailed ? <li>Cards: inbound rate · p99 latency</li> : (
        <>
          <li>{dot('healthy', 'M1 5a4 4 0 1 0 8 0a4 4 0 1 0-8 0')}Healthy</li>
          <li>{dot('failing', 'M5 0l5 10H0z')}Degraded</li>
          <li>{dot('denied', 'M5 0l5 5-5 5-5-5z')}Down or over 10% errors</li>
        </>
      )}
    </ul>
  );
}
