import { validationError } from '../../protocol/service.ts';
import { bundle } from '../../template/bundle.ts';
import { type JsonMap, listAt, own, textAt } from '../../template/json.ts';
import type { StackRecord } from './record.ts';
import type { Records } from './records.ts';
import { createRevision, parametersOf, type Revision } from './revision.ts';

/** Reads the text at a URL. Returns null if there is none. */
export type Fetch = (url: string) => Promise<string | null>;
export type Source = Pick<Revision, 'template' | 'url'>;

export const isFlagSet = (input: JsonMap, name: string): boolean => textAt(input, name) === 'true';

export function stackIn(input: JsonMap, records: Records): StackRecord {
  const name = textAt(input, 'StackName');
  const record = records.find(name);
  if (!record) throw validationError(`Stack with id ${name} does not exist`);
  return record;
}

/** Loads the template that a request contains or references, together with its nested templates. */
export async function templateIn(input: JsonMap, previous: Revision | undefined, fetch: Fetch): Promise<Source> {
  const [body, url] = [textAt(input, 'TemplateBody'), textAt(input, 'TemplateURL')];
  if (isFlagSet(input, 'UsePreviousTemplate') && previous) return previous;
  if ((body === '') === (url === '')) throw validationError('Either Template URL or Template Body must be specified.');
  const reach = async (at: string): Promise<string | null> => (URL.canParse(at) ? fetch(at) : null);
  const text = body || (await reach(url));
  if (text === null) throw validationError(`No template was found at ${url}`);
  const read = async (file: string, where: string): Promise<string | null> => {
    const beside = url === '' ? null : await reach(new URL(file, url).href);
    // A nested template URL must not give a remote template access to local files.
    return beside ?? (where.startsWith('file:') ? null : reach(where));
  };
  const given = new Map(Object.entries(parameterValuesIn(input, previous)));
  return { template: await bundle(text, read, given), url: url || null };
}

const POLICIES = ['StackPolicyBody', 'StackPolicyURL'];

/** @param previous the stack's current revision; undefined for a new stack */
export function revisionIn(input: JsonMap, { template, url }: Source, previous?: Revision): Revision {
  // Accepting a stack policy would imply protection that the emulator does not enforce.
  if (POLICIES.some((name) => own(input, name) !== undefined))
    throw validationError('Stack policies are not supported here');
  const tags = listAt(input, 'Tags').map((tag) => [textAt(tag, 'Key'), textAt(tag, 'Value')] as const);
  return createRevision({
    template,
    url,
    given: parameterValuesIn(input, previous),
    tags: own(input, 'Tags') === undefined ? (previous?.tags ?? {}) : Object.fromEntries(tags),
    capabilities: listAt(input, 'Capabilities').map(String),
  });
}

/** The parameter values in a request. */
function parameterValuesIn(input: JsonMap, previous?: Revision): Readonly<Record<string, string>> {
  const before = previous ? parametersOf(previous) : {};
  const given = listAt(input, 'Parameters').map((each) => {
    const name = textAt(each, 'ParameterKey');
    if (textAt(each, 'UsePreviousValue') !== 'true') return [name, textAt(each, 'ParameterValue')] as const;
    const value = Object.hasOwn(before, name) ? before[name] : undefined;
    if (value === undefined)
      throw validationError(`Parameter ${name} has no previous value: UsePreviousValue cannot be true`);
    return [name, value] as const;
  });
  return Object.fromEntries(given);
}
