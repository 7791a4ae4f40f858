import { decodeText, isText } from '../../base/text-file.ts';
import type { SpecValidationError } from '../validation-error.ts';

/** The maximum size of a spec file. Readers check the size first and do not read larger files. */
export const MAX_FILE_BYTES = 1_048_576;

export type Text =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly error: SpecValidationError };

/** The error for a file larger than `MAX_FILE_BYTES`. */
export function tooLarge(path: string, bytes: number): SpecValidationError {
  return { path, line: 1, column: 1, message: `the file has ${bytes} bytes (allowed: at most ${MAX_FILE_BYTES})` };
}

/** Accepts UTF-8, and UTF-16 with a byte order mark. Rejects NUL. */
export function bytesToText(path: string, bytes: Uint8Array): Text {
  if (bytes.byteLength > MAX_FILE_BYTES) return { ok: false, error: tooLarge(path, bytes.byteLength) };
  const text = decodeText(bytes);
  if (isText(bytes)) return checkText(path, text);
  // Decoding inserts U+FFFD at invalid bytes. If the file contains that character earlier, only the reported position
  // is wrong.
  const message = 'the file is not UTF-8 text (allowed: UTF-8)';
  return { ok: false, error: { path, ...positionOf(text, '\uFFFD'), message } };
}

/** Strips byte order marks. In concatenated files, later documents may have one too. */
const stripByteOrderMarks = (text: string): string => text.replace(/(^|\n)\uFEFF+/g, '$1');

/** A file's text as the parser sees it, without validation. */
export const specText = (bytes: Uint8Array): string => stripByteOrderMarks(decodeText(bytes));

/** Rejects text that is too long or contains NUL, and strips byte order marks. */
export function checkText(path: string, text: string): Text {
  if (text.length > MAX_FILE_BYTES) return { ok: false, error: tooLarge(path, text.length) };
  if (text.includes('\0')) {
    const message = 'the file contains a NUL character (allowed: UTF-8 text without NUL)';
    return { ok: false, error: { path, ...positionOf(text, '\0'), message } };
  }
  return { ok: true, text: stripByteOrderMarks(text) };
}

function positionOf(text: string, character: string): { line: number; column: number } {
  const before = text.slice(0, Math.max(0, text.indexOf(character))).split('\n');
  return { line: before.length, column: (before.at(-1)?.length ?? 0) + 1 };
}
