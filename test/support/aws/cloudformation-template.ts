import { readFileSync } from 'node:fs';
import { parse, type ScalarTag } from 'yaml';

export type Template = Readonly<Record<string, unknown>> & {
  readonly Parameters: Readonly<Record<string, { readonly Type: string; readonly Default?: string }>>;
  readonly Conditions?: Readonly<Record<string, unknown>>;
  readonly Resources: Readonly<
    Record<string, { readonly Type: string; readonly Properties: Readonly<Record<string, unknown>> }>
  >;
  readonly Outputs: Readonly<Record<string, { readonly Value: unknown }>>;
};

/** Of the newest version. */
const FILES = { account: 'account', base: 'base-2', pool: 'pool-2', controller: 'controller' } as const;

/** A shipped template's text. */
export const templateText = (name: keyof typeof FILES): string =>
  readFileSync(new URL(`../../../manifests/cloudformation/${FILES[name]}.yaml`, import.meta.url), 'utf8');

/** A shipped template, parsed. */
export const readTemplate = (name: keyof typeof FILES): Template => parseTemplate(templateText(name));

/** Short forms (`!Ref x`) are written out. */
export const parseTemplate = (text: string): Template => parse(text, { customTags: TAGS }) as Template;

const short = (name: string, key: string) => {
  const tag = `!${name}`;
  const dotted = (value: unknown) =>
    name === 'GetAtt' && typeof value === 'string' ? value.split(/\.(.*)/s).slice(0, 2) : value;
  return [
    { tag, resolve: (value: string) => ({ [key]: dotted(value) }) },
    { tag, collection: 'seq' as const, resolve: (items: { toJSON(): unknown }) => ({ [key]: items.toJSON() }) },
  ] as unknown as ScalarTag[];
};
const TAGS = [
  ...short('Ref', 'Ref'),
  ...['Sub', 'GetAtt', 'Join', 'Select', 'Split', 'Cidr', 'GetAZs', 'If', 'Equals', 'Not'].flatMap((name) =>
    short(name, `Fn::${name}`),
  ),
] as ScalarTag[];
