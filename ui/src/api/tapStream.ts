import type { TapEnd, TappedRequest } from './mesh.generated';

/** Passes on the requests of a tap, which has one JSON object on each line. Returns why the stream ended. */
export async function readTap(response: Response, receive: (requests: TappedRequest[]) => void) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let reason = 'The server closed the stream.';
  let partial = '';
  for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
    const lines = (partial + chunk.value).split('\n');
    partial = lines.pop() ?? '';
    const requests: TappedRequest[] = [];
    for (const line of lines.filter((text) => text.trim())) {
      const item = JSON.parse(line) as TappedRequest | TapEnd;
      if ('Error' in item) reason = item.Error;
      else requests.push(item);
    }
    receive(requests);
  }
  return reason;
}
