import { isDeepStrictEqual } from 'node:util';
import { parseDocument } from 'yaml';
import { runsOnManagers } from '../model/installed/layout.ts';
import { changeText } from './change-spec.ts';
import { checkSpec } from './save-spec.ts';
import { documentSpans } from './yaml-edit/yaml-text.ts';

/** Sets and removes `spec.controller.runsOn` in the text of a spec file. Both keep the text if there is nothing to do. */

export function withRunsOn(shown: string, text: string, name: string): string {
  if (runsOnManagers(checkSpec(shown, text, name))) return text;
  return changeText(text, name, [{ path: 'spec.controller.runsOn', value: 'Managers' }]).text;
}

/** The field on lines of its own, in block or flow style. */
const FIELD = /^ +controller:\s*\{?\s*runsOn: *["']?Managers["']? *\}?.*\r?\n?/m;

export function withoutRunsOn(text: string, name: string): string {
  const span = documentSpans(text).find((each) => each.name === name);
  if (!span) return text;
  const before = text.slice(span.start, span.end);
  const document = parseDocument(before);
  if (!document.deleteIn(['spec', 'controller'])) return text;
  // Deleting the lines keeps the formatting of the rest, which the YAML library does not.
  const cut = before.replace(FIELD, '');
  const parsed = parseDocument(cut);
  const isSame = parsed.errors.length === 0 && isDeepStrictEqual(parsed.toJS(), document.toJS());
  return text.slice(0, span.start) + (isSame ? cut : document.toString()) + text.slice(span.end);
}
