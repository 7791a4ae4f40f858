import { type Document, isPair, parseDocument, type ScalarTag, visit } from 'yaml';
import { yamlProblem } from '../yaml-problem.ts';
import { indentContinued } from './indent-continued.ts';

/** A template as CloudFormation understands it: JSON, with the short forms (`!Ref x`) written as their long forms. */
export interface Template {
  readonly Parameters?: Readonly<
    Record<string, { readonly Type?: string; readonly NoEcho?: unknown; readonly Default?: unknown }>
  >;
  readonly Resources?: Readonly<Record<string, Resource>>;
}
export interface Resource {
  readonly Type?: string;
  readonly Properties?: Readonly<Record<string, unknown>>;
  readonly UpdatePolicy?: unknown;
}

/**
 * The maximum inline template size for CreateChangeSet (AWS CloudFormation quotas). Larger templates are fetched from a
 * bucket.
 */
export const MAX_BODY_BYTES = 51_200;
/** The maximum size of a template in a bucket: 1 MB (AWS CloudFormation quotas). */
export const MAX_STORED_BYTES = 1_000_000;

const isJson = (text: string): boolean => text.trimStart().startsWith('{');

/** Throws a user-facing Error if the text is not a template. */
export function readTemplate(source: string): Template {
  const text = source.replace(/^\uFEFF/, '');
  const template = isJson(text) ? fromJson(text) : fromYaml(text);
  if (typeof template !== 'object' || template === null || !('Resources' in template))
    throw new Error('not a template: Resources is missing');
  return template as Template;
}

/** Matches strings and trailing commas. */
const STRING_OR_TRAILING_COMMA = /("(?:\\.|[^"\\])*")|,(?=\s*[}\]])/g;

/** CloudFormation accepts trailing commas, and YAML within braces. Some AWS tools generate them. */
function fromJson(text: string): unknown {
  try {
    return JSON.parse(text.replace(STRING_OR_TRAILING_COMMA, (_, literal?: string) => literal ?? ' '));
  } catch (error) {
    try {
      return fromYaml(text);
    } catch {
      // The JSON error is more informative.
    }
    // V8 may quote the source, which may contain a secret.
    const message = (error as Error).message.replace(/, (\.{3})?".*is not valid JSON$/s, '');
    const [reason = '', position] = message.split(/ (?:in JSON )?at position (\d+).*/s);
    // V8 gives no position for an unexpected token.
    const offset = position ?? parseDocument(text, YAML).errors[0]?.pos[0] ?? text.length;
    throw new Error(`invalid JSON: ${reason} ${describePosition(text, Number(offset))}`);
  }
}

function describePosition(text: string, offset: number): string {
  const lines = text.slice(0, offset).split('\n');
  return `at line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
}

/** CloudFormation silently uses the last of duplicate keys. */
const YAML = { schema: 'failsafe', uniqueKeys: false, logLevel: 'silent' } as const;

/** Reads every scalar as a string. CloudFormation converts it to the property's type. */
function fromYaml(text: string): unknown {
  const document = parseYaml(text);
  try {
    return document.toJS();
  } catch (error) {
    // The library's error has no position, and quotes the value, which may be a secret.
    visit(document, {
      Alias(_, alias) {
        if (alias.resolve(document)) return;
        const position = describePosition(text, alias.range?.[0] ?? 0);
        throw new Error(`invalid YAML: the alias ${position} has no anchor. Quote a value that starts with *`);
      },
    });
    throw error;
  }
}

/** The paths of empty values in a parseable template. CloudFormation reads them as `null` and rejects them. */
export function emptyValuesIn(source: string): readonly string[] {
  const paths: string[] = [];
  // JSON has no empty values, only an explicit `null`.
  if (isJson(source)) return paths;
  visit(parseYaml(source), {
    Scalar(key, { type, source, tag }, path) {
      if (key === 'key' || type !== 'PLAIN' || source !== '' || tag !== undefined) return;
      paths.push(path.flatMap((node) => (isPair(node) ? String(node.key) : [])).join('.'));
    },
  });
  return paths;
}

function parseYaml(text: string): Document.Parsed {
  const parse = (source: string) => {
    const document = parseDocument(source, { ...YAML, customTags: SHORT_FORMS });
    return { document, error: [...document.errors, ...document.warnings][0] };
  };
  const strict = parse(text);
  const { document, error } = strict.error ? parse(indentContinued(text)) : strict;
  // Only the strict parser reports the line of a missing quote. The lenient one matches the next quote instead.
  const reported = error?.code === 'TAG_RESOLVE_FAILED' ? error : strict.error;
  if (!error || !reported) return document;
  // A long message is shortened, and must not lose its position.
  const [message = '', position = ''] = reported.message.split(/( at line \d+, column \d+:?)/);
  throw new Error(`invalid YAML: ${yamlProblem({ ...reported, message })}${position}`);
}

/** Removes whitespace and comments. */
export const minify = (template: Template): string => JSON.stringify(template);

/** All functions with a short form (AWS CloudFormation User Guide, "Intrinsic function reference"). */
const FUNCTIONS = [
  ...['And', 'Base64', 'Cidr', 'Equals', 'FindInMap', 'GetAZs', 'GetAtt', 'If', 'ImportValue', 'Join', 'Length'],
  ...['Not', 'Or', 'Select', 'Split', 'Sub', 'ToJsonString', 'Transform'],
  // Only Rules have these.
  ...['Contains', 'EachMemberEquals', 'EachMemberIn', 'RefAll', 'ValueOf', 'ValueOfAll'],
];

const shortForm = (name: string, key: string): readonly ScalarTag[] => {
  const tag = `!${name}`;
  const argumentOf = (value: string): unknown => (name === 'GetAtt' ? value.split(/\.(.*)/s).slice(0, 2) : value);
  const resolveCollection = (items: { toJSON(): unknown }): unknown => ({ [key]: items.toJSON() });
  return [
    { tag, resolve: (value: string) => ({ [key]: argumentOf(value) }) },
    { tag, collection: 'seq', resolve: resolveCollection },
    { tag, collection: 'map', resolve: resolveCollection },
  ] as unknown as readonly ScalarTag[];
};

const SHORT_FORMS = [
  ...shortForm('Ref', 'Ref'),
  ...shortForm('Condition', 'Condition'),
  ...FUNCTIONS.flatMap((name) => shortForm(name, `Fn::${name}`)),
];
