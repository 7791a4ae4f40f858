import { expectedValues, type Stack, type StackResource } from '../../template/stack.ts';
import { parseTemplateStructure } from '../../template/template-schema.ts';
import type { EmulatedStackRecord } from './record.ts';

/**
 * The storage format of a stack. It retains the field names of the first version, so that older and newer versions of
 * skep can read each other's stacks.
 */
export type StoredRecord = Omit<EmulatedStackRecord, 'stack'> & { readonly stack: StoredStack | null };

interface StoredStack extends Pick<Stack, 'before' | 'serial'> {
  readonly place: Stack['context'];
  readonly work: Stack['operation'];
  readonly goal: Stack['desired'];
  readonly things: readonly StoredResource[];
}

interface StoredResource extends Omit<StackResource, 'definition' | 'returnValues' | 'stage'> {
  readonly made: StackResource['definition'];
  readonly seen: StackResource['returnValues'];
  readonly stage: (typeof STAGES_TO_STORED)[StackResource['stage']];
}

const STAGES_TO_STORED = { creating: 'making', updating: 'changing', ready: 'ready', deleting: 'removing' } as const;
const STAGES_FROM_STORED = { making: 'creating', changing: 'updating', ready: 'ready', removing: 'deleting' } as const;

export function toStored({ stack, ...record }: EmulatedStackRecord): StoredRecord {
  if (!stack) return { ...record, stack };
  const { context, operation, desired, resources, ...rest } = stack;
  const things = resources.map(({ definition, returnValues, stage, ...resource }): StoredResource => {
    return { ...resource, made: definition, seen: returnValues, stage: STAGES_TO_STORED[stage] };
  });
  return { ...record, stack: { ...rest, place: context, work: operation, goal: desired, things } };
}

export function fromStored({ stack, ...record }: StoredRecord): EmulatedStackRecord {
  if (!stack) return { ...record, stack };
  const { place, work, goal, things, before, ...rest } = stack;
  const migrate = snapshotPolicyMigration(record);
  const migrateTemplate = (template: Stack['before']): Stack['before'] =>
    template && { ...template, resources: template.resources.map(migrate) };
  const resources = things.map(({ made, seen, stage, ...rest }): StackResource => {
    const resource = { ...rest, definition: made, stage: STAGES_FROM_STORED[stage] };
    // An older version of skep may not have stored all attributes.
    const attributes = { ...expectedValues(resource, place).attributes, ...seen.attributes };
    return migrate({ ...resource, returnValues: { ...seen, attributes } });
  });
  const stored = { ...rest, before: migrateTemplate(before), desired: migrateTemplate(goal) };
  return { ...record, stack: { ...stored, context: place, operation: work, resources } };
}

/**
 * The first version deleted resources with the `Snapshot` policy. They are now retained, including in stacks that the
 * first version created.
 */
function snapshotPolicyMigration({ wanted, reached }: Pick<EmulatedStackRecord, 'wanted' | 'reached'>) {
  const { text } = (reached ?? wanted).template;
  const { Resources = {} } = (text.includes('Snapshot') && parseTemplateStructure(text, () => {})) || {};
  return <T extends Pick<StackResource, 'name' | 'stays'>>(resource: T): T => {
    const { DeletionPolicy, UpdateReplacePolicy } =
      (Object.hasOwn(Resources, resource.name) && Resources[resource.name]) || {};
    const { stays } = resource;
    return {
      ...resource,
      stays: {
        ...stays,
        deleted: stays.deleted || DeletionPolicy === 'Snapshot',
        replaced: stays.replaced || UpdateReplacePolicy === 'Snapshot',
      },
    };
  };
}
