import { type OutputMap, validationError } from '../../protocol/service.ts';
import { type Json, listAt, textAt } from '../../template/json.ts';
import type { Stack, StackResource } from '../../template/stack.ts';
import type { EmulatedStackRecord } from './record.ts';

/** Parts of an identifier that are the same for every emulated resource of its type. */
const CONSTANT_KEYS = ['AttachmentType'];

/**
 * Turns the creation of a stack into an import. Only resources that another stack has retained can be imported, because the
 * emulator has no others. Throws a ValidationError where AWS does.
 * @param imports the request's `ResourcesToImport`
 */
export function withImports(stack: Stack, imports: readonly Json[], all: readonly EmulatedStackRecord[]): Stack {
  const { resources: desired = [], outputs = [] } = stack.desired ?? {};
  if (outputs.length > 0) throw validationError('As part of the import operation, you cannot modify or add [Outputs]');
  const managed = new Set(all.flatMap((record) => record.stack?.resources ?? []).map(({ key }) => key));
  const unmanaged = all.flatMap(({ retained = [] }) => retained).filter(({ key }) => !managed.has(key));
  const resources = desired.map(({ name, type }): StackResource => {
    const request = imports.find((each) => textAt(each, 'LogicalResourceId') === name);
    if (!request || textAt(request, 'ResourceType') !== type)
      throw validationError(`Resources [${name}] is missing from ResourceToImport list`);
    const values = identifierIn(request);
    const found = unmanaged.findLast((resource) => resource.type === type && isIdentifiedBy(resource, values));
    if (!found)
      throw validationError(`Resource of type '${type}' with identifier '${values.join('|')}' was not found.`);
    return { ...found, name, stage: 'ready' };
  });
  return { ...stack, resources, operation: { ...stack.operation, kind: 'import' } };
}

/** The query protocol sends a map as a list of entries. */
const identifierIn = (request: Json): readonly string[] =>
  listAt(request, 'ResourceIdentifier', 'entry').flatMap((entry) =>
    CONSTANT_KEYS.includes(textAt(entry, 'key')) ? [] : textAt(entry, 'value'),
  );

const isIdentifiedBy = ({ returnValues, definition }: StackResource, values: readonly string[]): boolean =>
  values.length > 0 &&
  values.every((value) => [returnValues.ref, ...Object.values(definition.properties)].includes(value));

export const describeImport = ({ name, type, returnValues }: StackResource): OutputMap => ({
  Type: 'Resource',
  ResourceChange: {
    Action: 'Import',
    LogicalResourceId: name,
    PhysicalResourceId: returnValues.ref,
    ResourceType: type,
    Scope: [],
    Details: [],
  },
});
