import { expect, it } from 'vitest';
import { decodeText, encodeLike, isText } from '../../src/base/text-file.ts';

const TEXT = 'name: ä\nsize: 2\n';
const FORMS = {
  'UTF-8': Buffer.from(TEXT),
  'UTF-8 with its mark': Buffer.from(`\uFEFF${TEXT}`),
  'UTF-16 of Windows': Buffer.from(`\uFEFF${TEXT}`, 'utf16le'),
  'UTF-16 with the high byte first': Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16(),
  'lines of an old Mac': Buffer.from(TEXT.replaceAll('\n', '\r')),
};

it.each(Object.entries(FORMS))('a text file in %s is read and written back unchanged', (_, bytes) => {
  expect(isText(bytes)).toBe(true);
  expect(decodeText(bytes)).toBe(TEXT);
  expect(Buffer.compare(encodeLike(bytes, TEXT), bytes)).toBe(0);
});

it('a text file keeps its CRLF line endings', () => {
  const windows = TEXT.replaceAll('\n', '\r\n');
  expect(decodeText(Buffer.from(windows))).toBe(windows);
  expect(Buffer.from(encodeLike(Buffer.from(windows), windows)).toString()).toBe(windows);
});

it.each([
  ['Latin 1', Buffer.from('caf\xe9', 'latin1')],
  ['a truncated UTF-16 character', Buffer.from([0xff, 0xfe, 0x61])],
])('%s is rejected as not text', (_, bytes) => {
  expect(isText(bytes)).toBe(false);
});
