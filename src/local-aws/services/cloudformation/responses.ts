import type { OutputMap } from '../../protocol/service.ts';
import { outputsOf } from '../../template/outputs.ts';
import type { StackResource } from '../../template/stack.ts';
import { stackReason } from '../../template/status.ts';
import type { TemplateSummary } from '../../template/summary.ts';
import { type EmulatedStackRecord, rootOf, statusOf } from './record.ts';
import type { StackEvent } from './records.ts';
import { parametersOf, type Revision } from './revision.ts';

const date = (timestamp: number | null): Date | undefined => (timestamp === null ? undefined : new Date(timestamp));

/** AWS omits most empty lists. */
const unlessEmpty = <T>(list: readonly T[]): readonly T[] | undefined => (list.length > 0 ? list : undefined);

/** A stack gets nothing from its first change set until that is executed. */
const IN_REVIEW = { Tags: [], NotificationARNs: [], RollbackConfiguration: {} };

/** The response fields that describe a revision. */
export const describeRevision = (revision: Revision): OutputMap => ({
  Description: revision.description || undefined,
  Parameters: unlessEmpty(
    Object.entries(parametersOf(revision)).map(([ParameterKey, value]) => ({
      ParameterKey,
      ParameterValue: revision.secrets.includes(ParameterKey) ? '****' : value,
    })),
  ),
  Tags: Object.entries(revision.tags).map(([Key, Value]) => ({ Key, Value })),
  Capabilities: unlessEmpty(revision.capabilities),
  NotificationARNs: [],
  RollbackConfiguration: {},
});

/** A stack's entry in stack listings. */
export function summariseStack(record: EmulatedStackRecord, records: readonly EmulatedStackRecord[]): OutputMap {
  const { id, name, parent, stack, wanted, createdAt, changedAt, deletedAt } = record;
  return {
    StackId: id,
    StackName: name,
    TemplateDescription: wanted.description || undefined,
    CreationTime: date(createdAt),
    LastUpdatedTime: date(changedAt),
    DeletionTime: date(deletedAt),
    StackStatus: statusOf(record),
    StackStatusReason: (stack && stackReason(stack)) || undefined,
    ParentId: parent ?? undefined,
    RootId: parent === null ? undefined : rootOf(record, records),
    DriftInformation: { StackDriftStatus: 'NOT_CHECKED' },
  };
}

export function describeStack(record: EmulatedStackRecord, records: readonly EmulatedStackRecord[]): OutputMap {
  const { stack, wanted, limitMs, isProtected } = record;
  const { TemplateDescription: _, ...summary } = summariseStack(record, records);
  return {
    ...summary,
    ...(stack ? describeRevision(wanted) : IN_REVIEW),
    DisableRollback: stack?.operation.staysOnFailure ?? false,
    TimeoutInMinutes: limitMs === null ? undefined : Math.round(limitMs / 60_000),
    EnableTerminationProtection: isProtected,
    Outputs: unlessEmpty(stack ? outputsOf(stack) : [])?.map(({ name, description, value, exported }) => ({
      OutputKey: name,
      OutputValue: value,
      Description: description || undefined,
      ExportName: exported || undefined,
    })),
  };
}

export const describeEvent = ({ id: StackId, name: StackName }: EmulatedStackRecord, event: StackEvent): OutputMap => ({
  StackId,
  StackName,
  EventId: `${StackId.split('/')[2]}-${event.id}`,
  Timestamp: new Date(event.at),
  LogicalResourceId: event.name,
  PhysicalResourceId: event.ref,
  ResourceType: event.type,
  ResourceStatus: event.status,
  ResourceStatusReason: event.reason || undefined,
  ClientRequestToken: event.token || undefined,
});

/**
 * A stack's resources, each as of its latest event. For a deleted stack, returns all resources that it ever had.
 *
 * @param events newest first
 */
export function describeResources(record: EmulatedStackRecord, events: readonly StackEvent[]): readonly OutputMap[] {
  const { id: StackId, name: StackName, stack } = record;
  const resources = stack?.resources ?? [];
  const latestEvents = new Map<string, StackEvent>();
  for (const event of events) {
    const isShown =
      event.key !== '' && (resources.length === 0 || resourceOf(resources, event.name)?.key === event.key);
    if (isShown && !latestEvents.has(event.name)) latestEvents.set(event.name, event);
  }
  return [...latestEvents.values()].reverse().map(({ at, name, ref, type, status, reason }) => ({
    StackId,
    StackName,
    LogicalResourceId: name,
    PhysicalResourceId: ref,
    ResourceType: type,
    Timestamp: new Date(at),
    LastUpdatedTimestamp: new Date(at),
    ResourceStatus: status,
    ResourceStatusReason: reason || undefined,
    DriftInformation: { StackResourceDriftStatus: 'NOT_CHECKED' },
  }));
}

/** The resource with this logical name. During a replacement, returns the new one. */
export const resourceOf = (resources: readonly StackResource[], name: string): StackResource | undefined =>
  resources.findLast((resource) => resource.name === name && resource.stage !== 'deleting') ??
  resources.find((resource) => resource.name === name);

export const describeTemplate = ({
  description,
  parameters,
  types,
  capabilities,
  iamTypes,
}: TemplateSummary): OutputMap => ({
  Description: description || undefined,
  Parameters: parameters.map(({ name, type, description, defaultValue, isSecret, allowed }) => ({
    ParameterKey: name,
    ParameterType: type,
    Description: description || undefined,
    NoEcho: isSecret,
    DefaultValue: defaultValue ?? undefined,
    ParameterConstraints: allowed.length > 0 ? { AllowedValues: allowed } : undefined,
  })),
  ResourceTypes: types,
  Capabilities: capabilities,
  CapabilitiesReason:
    iamTypes.length > 0 ? `The following resource(s) require capabilities: [${iamTypes.join(', ')}]` : undefined,
});
