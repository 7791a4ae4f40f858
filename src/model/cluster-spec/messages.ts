import type { z } from 'zod';
import { shorten } from '../shorten.ts';
import { HIDDEN_VALUE, isSecretField, replaceUrlSecrets } from '../spec-secrets.ts';
import { allowedText, type Field, fieldAt, requiredKeysText, typeOf } from './allowed.ts';
import { keyOffset, nodeAt, offsetAt, type Path, pathText } from './document-path.ts';
import type { Located, ReportError } from './locate.ts';
import { nearest } from './suggest.ts';

const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  integer: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'a mapping',
};

/** Reports each schema issue at its position in the text. Only the first issue of each value is reported. */
export function reportSchemaIssues(issues: readonly z.core.$ZodIssue[], root: Located, report: ReportError): void {
  const seen = new Set<string>();
  for (const issue of issues.flatMap((outerIssue) => withinMapping(outerIssue, root))) {
    const path = issue.path as Path;
    if (issue.code === 'unrecognized_keys') {
      for (const key of issue.keys) report(keyOffset(root, [...path, key]) ?? root.offset, unknownKey(key, path));
      continue;
    }
    const text = pathText(path);
    const node = nodeAt(root, path);
    if (seen.has(text) || node?.rejected) continue;
    seen.add(text);
    if (issue.code === 'invalid_key') {
      report(keyOffset(root, path) ?? root.offset, `${text}: ${issue.issues[0]?.message ?? 'this key is not allowed'}`);
    } else report(offsetAt(root, path), valueMessage(issue, path, node));
  }
}

/** If a mapping was written for a union, returns the issues inside that mapping. */
function withinMapping(issue: z.core.$ZodIssue, root: Located): readonly z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union' || !hasType(nodeAt(root, issue.path as Path)?.value, 'object')) return [issue];
  const innerIssues = issue.errors.find(
    ([first]) => first && (first.path.length > 0 || first.code === 'unrecognized_keys'),
  );
  return innerIssues?.map((innerIssue) => ({ ...innerIssue, path: [...issue.path, ...innerIssue.path] })) ?? [issue];
}

function unknownKey(key: string, path: Path): string {
  const known = Object.keys(fieldAt(path, 'mapping')?.properties ?? {});
  const location = path.length === 0 ? '' : ` in ${pathText(path)}`;
  return `unknown key ${JSON.stringify(shorten(key))}${location}${inBrackets(known.join(', '), didYouMean(key, known))}`;
}

function valueMessage(issue: z.core.$ZodIssue, path: Path, node: Located | null): string {
  const name = path.length === 0 ? 'the cluster spec' : pathText(path);
  const field = fieldAt(path, typeof node?.value === 'object' ? 'other' : 'scalar') ?? {};
  if (node === null) return `${name} is missing${inBrackets(allowedText(field), requiredKeysText(path))}`;
  if (!hasType(node.value, typeOf(field))) return `${name}: ${wrongType(node.value, field, path)}`;
  const found = describe(node.value, path);
  switch (issue.code) {
    case 'custom':
      return `${name}: ${issue.message}`;
    case 'invalid_format':
      return `${name}: ${found} is not allowed (allowed: ${issue.message})`;
    default: {
      const hint = didYouMean(node.value, [field.const ?? [], field.enum ?? []].flat().map(String));
      return `${name}: ${found} is not allowed${inBrackets(allowedText(field), hint)}`;
    }
  }
}

function wrongType(value: unknown, field: Field, path: Path): string {
  const expected = TYPE_NAMES[typeOf(field)] ?? 'something else';
  return `expected ${expected}, found ${describeWithType(value, path)}${inBrackets(allowedText(field), fixHint(value, field, path))}`;
}

function fixHint(value: unknown, field: Field, path: Path): string {
  const [, min, max] = (typeof value === 'string' && /^(\d+)\.\.(\d+)$/.exec(value)) || [];
  // The range syntax of `skep scale`.
  if (min && fieldAt(path, 'mapping')?.properties?.min) return `a range is written {min: ${min}, max: ${max}}`;
  const isPlain = typeOf(field) === 'string' && ['number', 'boolean'].includes(typeof value);
  if (!isPlain) return '';
  return new RegExp(field.pattern ?? '').test(String(value)) ? 'put it in quotes' : '';
}

function hasType(value: unknown, type: string): boolean {
  switch (type) {
    case 'integer':
      return Number.isInteger(value);
    case 'array':
      return Array.isArray(value);
    case 'object':
      return typeof value === 'object' && value !== null && !Array.isArray(value);
    case 'any':
      return true;
    default:
      return Object.is(typeof value, type); // JSON Schema and `typeof` use the same names for string, number and boolean
  }
}

function describe(value: unknown, path: Path): string {
  if (value === null) return 'nothing';
  if (typeof value !== 'object' && isSecretField(path.join('.'))) return `the value ${HIDDEN_VALUE}`;
  if (typeof value === 'string') return JSON.stringify(shorten(replaceUrlSecrets(value, '…')));
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : 'a list';
  return typeof value === 'object' ? 'a mapping' : String(value);
}

function describeWithType(value: unknown, path: Path): string {
  if (typeof value !== 'string' && typeof value !== 'number') return describe(value, path);
  return `the ${typeof value} ${isSecretField(path.join('.')) ? HIDDEN_VALUE : describe(value, path)}`;
}

/** ` (allowed: …; hint)`, or empty if both parts are. */
function inBrackets(allowed: string, hint = ''): string {
  const parts = [allowed === '' ? '' : `allowed: ${allowed}`, hint].filter((part) => part !== '');
  return parts.length === 0 ? '' : ` (${parts.join('; ')})`;
}

function didYouMean(value: unknown, candidates: readonly string[]): string {
  const suggestion = typeof value === 'string' ? nearest(value, candidates) : null;
  return suggestion === null ? '' : `did you mean ${JSON.stringify(suggestion)}?`;
}
