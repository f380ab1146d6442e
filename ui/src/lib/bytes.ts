/** How bytes appear in a text area, which turns every line ending into LF. */
export type Encoding = 'lf' | 'crlf' | 'base64';

export interface EditableValue {
  encoding: Encoding;
  text: string;
}

export const toBase64 = (bytes: Uint8Array) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));

export function fromBase64(text: string) {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch {
    throw new Error('The value is not valid Base64.');
  }
}

/** Text if a text area gives the same bytes back, else Base64. */
export function toEditable(bytes: Uint8Array): EditableValue {
  const decoded = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  const text = decoded.replaceAll('\r\n', '\n');
  const value: EditableValue = { encoding: text === decoded ? 'lf' : 'crlf', text };
  const again = fromEditable(value);
  const survives = !/[^\P{Cc}\t\n]/u.test(text) && again.length === bytes.length && again.every((byte, index) => byte === bytes[index]);
  return survives ? value : { encoding: 'base64', text: toBase64(bytes) };
}

export function fromEditable({ encoding, text }: EditableValue) {
  return encoding === 'base64' ? fromBase64(text) : new TextEncoder().encode(encoding === 'crlf' ? text.replaceAll('\n', '\r\n') : text);
}
