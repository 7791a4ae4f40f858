import { validationError } from '../../protocol/service.ts';
import { bundle } from '../../template/bundle.ts';
import { type JsonMap, listAt, ownProperty, textAt } from '../../template/json.ts';
import type { EmulatedStackRecord } from './record.ts';
import type { EmulatedStackStore } from './records.ts';
import { createRevision, parametersOf, type Revision } from './revision.ts';

/** Reads the text at a URL. Returns null if there is none. */
export type Fetch = (url: string) => Promise<string | null>;
export type TemplateSource = Pick<Revision, 'template' | 'url'>;

export const isFlagSet = (input: JsonMap, name: string): boolean => textAt(input, name) === 'true';

export function stackIn(input: JsonMap, records: EmulatedStackStore): EmulatedStackRecord {
  const name = textAt(input, 'StackName');
  const record = records.find(name);
  if (!record) throw validationError(`Stack [${name}] does not exist`);
  return record;
}

/** For the actions that describe a stack or its resources, whose error has another wording. */
export function describedStackIn(input: JsonMap, records: EmulatedStackStore): EmulatedStackRecord {
  const name = textAt(input, 'StackName');
  if (!records.find(name)) throw validationError(`Stack with id ${name} does not exist`);
  return stackIn(input, records);
}

/** Loads the template that a request contains or references, together with its nested templates. */
export async function templateIn(
  input: JsonMap,
  previous: Revision | undefined,
  fetch: Fetch,
): Promise<TemplateSource> {
  const body = textAt(input, 'TemplateBody');
  const url = textAt(input, 'TemplateURL');
  if (isFlagSet(input, 'UsePreviousTemplate') && previous) return previous;
  if ((body === '') === (url === '')) throw validationError('Either Template URL or Template Body must be specified.');
  const tryFetch = async (location: string): Promise<string | null> =>
    URL.canParse(location) ? fetch(location) : null;
  const text = body || (await tryFetch(url));
  if (text === null) throw validationError(`No template was found at ${url}`);
  const read = async (file: string, location: string): Promise<string | null> => {
    const sibling = url === '' ? null : await tryFetch(new URL(file, url).href);
    // A nested template URL must not give a remote template access to local files.
    return sibling ?? (location.startsWith('file:') ? null : tryFetch(location));
  };
  const parameterValues = new Map(Object.entries(parameterValuesIn(input, previous)));
  return { template: await bundle(text, read, parameterValues), url: url || null };
}

const POLICIES = ['StackPolicyBody', 'StackPolicyURL'];

/** @param previous the stack's current revision; undefined for a new stack */
export function revisionIn(input: JsonMap, { template, url }: TemplateSource, previous?: Revision): Revision {
  // Accepting a stack policy would imply protection that the emulator does not enforce.
  if (POLICIES.some((name) => ownProperty(input, name) !== undefined))
    throw validationError('Stack policies are not supported here');
  const tags = listAt(input, 'Tags').map((tag) => [textAt(tag, 'Key'), textAt(tag, 'Value')] as const);
  return createRevision({
    template,
    url,
    given: parameterValuesIn(input, previous),
    tags: ownProperty(input, 'Tags') === undefined ? (previous?.tags ?? {}) : Object.fromEntries(tags),
    capabilities: listAt(input, 'Capabilities').map(String),
  });
}

/** The parameter values in a request. */
function parameterValuesIn(input: JsonMap, previous?: Revision): Readonly<Record<string, string>> {
  const previousValues = previous ? parametersOf(previous) : {};
  const entries = listAt(input, 'Parameters').map((parameter) => {
    const name = textAt(parameter, 'ParameterKey');
    if (textAt(parameter, 'UsePreviousValue') !== 'true') return [name, textAt(parameter, 'ParameterValue')] as const;
    const value = Object.hasOwn(previousValues, name) ? previousValues[name] : undefined;
    if (value === undefined)
      throw validationError(`Parameter ${name} has no previous value: UsePreviousValue cannot be true`);
    return [name, value] as const;
  });
  return Object.fromEntries(entries);
}
