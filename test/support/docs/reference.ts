import { EVENTS, type EventCode } from '../../../src/base/events.ts';
import { clusterSpecJsonSchema } from '../../../src/model/cluster-spec/json-schema.ts';
import {
  actionForStatus,
  STACK_ACTIONS,
  type StackAction,
} from '../../../src/providers/aws/cloudformation/stack-status.ts';

/** Pages that are written from the program itself. Pure: the tests compare them with the files in docs/. */

interface Schema {
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly additionalProperties?: boolean | Schema;
  readonly default?: unknown;
  readonly examples?: readonly unknown[];
  readonly description?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
}

interface Field {
  readonly path: string;
  readonly schema: Schema;
  readonly required: boolean;
}

/** Every field of a ClusterSpec, `[]` for each entry of a list. */
export function specFields(): readonly Field[] {
  return fieldsOf(clusterSpecJsonSchema() as Schema, '');
}

function fieldsOf(schema: Schema, prefix: string): readonly Field[] {
  return Object.entries(schema.properties ?? {}).flatMap(([key, field]) => {
    const path = prefix === '' ? key : `${prefix}.${key}`;
    const inner = field.items?.properties ? fieldsOf(field.items, `${path}[]`) : fieldsOf(field, path);
    return [{ path, schema: field, required: schema.required?.includes(key) ?? false }, ...inner];
  });
}

/** docs/reference/spec.md: a section for each block of the spec, and a line for each field. */
export function specReference(): string {
  const fields = specFields();
  const sections = new Map<string, string[]>();
  for (const field of fields.filter((each) => !sameElsewhere(each, fields))) {
    const section = sectionOf(field, fields);
    sections.set(section, [...(sections.get(section) ?? []), ...lineOf(field, section, fields)]);
  }
  const texts = [...sections].map(([section, lines]) => `## ${section}\n\n${lines.join('\n').trim()}`);
  return `# ClusterSpec

Written by \`npm run docs\`; do not edit.

A cluster is one YAML document, such as [these](../../manifests/examples), in a directory of at most 10,000 YAML files. \`skep validate PATH\` checks it, \`skep schema\` prints its
[JSON Schema](../../manifests/schema/clusterspec.v1alpha1.json), and \`skep plan --show-spec\` prints it with every default.
\`[]\` stands for each entry of a list. Durations are written \`30s\`, \`15m\`, \`1h30m\`, \`90d\`. What has no default is off, empty or 0.
↻: a change replaces machines.

${texts.join('\n\n')}
`;
}

/** `spec.aws` for all that is in it; what is in no block of the spec stands in the first section. */
function sectionOf({ path }: Field, fields: readonly Field[]): string {
  const [block = ''] = /^spec\.\w+/.exec(path) ?? [];
  return fields.some((each) => each.path.startsWith(`${block}.`) || each.path.startsWith(`${block}[]`)) && block !== ''
    ? block
    : 'The document';
}

function lineOf(field: Field, section: string, fields: readonly Field[]): readonly string[] {
  const { path, schema } = field;
  const like = fields.flatMap((each) => (isIn(each, path) ? (sameElsewhere(each, fields) ?? []) : []))[0];
  const rest = like ? `. Fields as in \`${like.slice(0, like.lastIndexOf('.'))}\`` : '';
  const means = `${prose(schema.description ?? '')}${rest}`.replace('. A change replaces machines', ' ↻');
  if (path === section) return [`${means}.`, ''];
  // A block that is always there is told by its fields.
  if (schema.properties && !like && (field.required || schema.default !== undefined)) return [];
  const name = path.startsWith(section) ? path.slice(section.length).replace(/^(\[\])?\./, '') : path;
  return [`- \`${name}\`${takes(field)}: ${means}`];
}

/** A sentence of the program as it stands in a page below docs/: names of pages are links, and `<` begins no tag. */
export const prose = (text: string): string =>
  text.replaceAll('<', '\\<').replaceAll(/docs\/(guides\/([\w-]+)\.md)/g, '[$2](../$1)');

const isIn = ({ path }: Field, block: string): boolean => path.slice(0, path.lastIndexOf('.')) === block;

/** Several blocks have the same fields, such as `rollout` of the cluster and of a pool: the one with the shortest path tells them. */
function sameElsewhere(field: Field, fields: readonly Field[]): string | undefined {
  const end = /\.(?!spec)[^.]+\.[^.]+$/.exec(field.path)?.[0];
  if (end === undefined) return undefined;
  const same = fields.filter(
    ({ path, schema }) => path.endsWith(end) && schema.description === field.schema.description,
  );
  const [first] = same.toSorted((a, b) => a.path.length - b.path.length);
  return first && first.path !== field.path ? first.path : undefined;
}

function takes({ schema, required }: Field): string {
  const standard = schema.default;
  const isEmpty = !standard || (typeof standard === 'object' && Object.keys(standard).length === 0);
  const isTold = isEmpty || schema.enum || schema.type === 'integer' || schema.type === 'number';
  const parts = [
    required ? 'required' : '',
    isTold ? allowed(schema) : '',
    isEmpty ? '' : `default ${code(standard)}`,
  ].filter((part) => part !== '');
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`;
}

/** What a field takes, if it is not just a text or a boolean. */
function allowed(schema: Schema): string {
  if (schema.const !== undefined) return code(schema.const);
  if (schema.enum) return schema.enum.map(code).join(', ');
  if (schema.anyOf) return [...new Set(schema.anyOf.map(allowed).filter((text) => text !== ''))].join(' or ');
  if (schema.type === 'array') return ['list', allowed(schema.items ?? {})].join(' ').trim();
  if (schema.type === 'object') return schema.properties ? '' : 'map';
  if (schema.type === 'integer' || schema.type === 'number') return range(schema) || 'number';
  const example = schema.examples?.[0];
  return example === undefined ? '' : `e.g. ${code(example)}`;
}

const range = ({ minimum, maximum }: Schema): string =>
  minimum !== undefined && maximum !== undefined && maximum < Number.MAX_SAFE_INTEGER ? `${minimum}–${maximum}` : '';
const code = (value: unknown): string => `\`${JSON.stringify(value)}\``;

/** docs/reference/events.md */
export function eventsReference(): string {
  const rows = (Object.keys(EVENTS) as EventCode[])
    .sort()
    .map((name) => `- ${name}${EVENTS[name].level === 'info' ? '' : ` (${EVENTS[name].level})`}: ${EVENTS[name].text}`);
  return `# Events

Written by \`npm run docs\`; do not edit.

\`skep events\` shows them. A code that is retired is not used again. 1xx: specs and their directory. 2xx: plans. 3xx: effects. 4xx: loop, lease and stores.
5xx: commands and the web page. 6xx: the agent on a node. The level is info unless it stands there.

${rows.join('\n')}
`;
}

/** In which states of a stack skep does more than to make it, to change it or to wait, for docs/reference/aws-reference.md. */
export function stackStates(): string {
  const all = Object.keys(STACK_ACTIONS) as (keyof typeof STACK_ACTIONS)[];
  const inStates = (answer: StackAction): string =>
    all.filter((status) => actionForStatus(status) === answer).join(', ');
  const kept = all.filter((status) => actionForStatus(status, true) !== actionForStatus(status)).join(', ');
  return `- ${inStates('recreate')}: skep says what failed first, deletes the stack and makes it again. It was never complete and has no machine. With \`onStackFailure: Keep\` one in ${kept} stays, for you to look at.
- ${inStates('person')}: skep does nothing, and the hold [\`StackNeedsHuman\`](../holds.md#stackneedshuman) says what you can do.`;
}
