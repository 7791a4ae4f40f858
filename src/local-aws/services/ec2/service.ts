import type { Clock } from '../../../base/clock.ts';
import type { Result } from '../../../base/result.ts';
import { ON_CONTROLLER_HOST } from '../../../model/commands.ts';
import { pageOf } from '../../protocol/page.ts';
import { type AwsCaller, type AwsService, type OutputMap, ServiceError } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import { zonesOf } from '../../template/evaluate.ts';
import { type JsonMap, jsonAt, listAt, ownProperty, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import type { GroupMember } from '../autoscaling/group.ts';
import { specFor } from '../autoscaling/launch.ts';
import { updateMember, withLost, withStarted } from '../autoscaling/lifecycle.ts';
import type { GroupReconciler } from '../autoscaling/reconciler.ts';
import { stringListIn } from '../autoscaling/settings.ts';
import { type Filters, filterIn } from './filters.ts';
import { type InstanceSpec, specOf } from './instance-spec.ts';
import type { Machines, PowerAndDisks } from './instances.ts';
import { ROOT_DEVICE, type RootDisk, rootDiskIdOf, storedRootDisks } from './root-disks.ts';
import { volumeActions } from './volume-actions.ts';

interface Ec2Options {
  reconcilerOf(caller: AwsCaller): GroupReconciler;
  /** The resources of all stacks. */
  resourcesIn(caller: AwsCaller): readonly StackResource[];
  readonly instances: Machines & PowerAndDisks;
  readonly store: Store;
  readonly clock: Clock;
}

type State = keyof typeof STATE_CODES;
const STATE_CODES = {
  pending: 0,
  running: 16,
  'shutting-down': 32,
  terminated: 48,
  stopping: 64,
  stopped: 80,
} as const;

interface Instance {
  readonly id: string;
  readonly state: State;
  readonly spec: InstanceSpec;
  readonly subnet: string;
  readonly address: string;
  /** Null if unknown. */
  readonly begunAt: number | null;
  /** The instance's Auto Scaling group, or null. */
  readonly group: string | null;
  /** Omitted for an instance that is a resource of a stack. */
  readonly member?: GroupMember;
}

/** The small subset of Amazon EC2 that swarm clients use, mainly to list instances. */
export function ec2({ reconcilerOf, resourcesIn, instances, store, clock }: Ec2Options): AwsService {
  function listInstances(caller: AwsCaller): readonly Instance[] {
    const { context, list } = reconcilerOf(caller);
    const members = list().flatMap((group) =>
      group.members.map((member) => ({
        id: member.id,
        state: stateOf(member),
        spec: specFor(group, member, context),
        subnet: member.subnet.id,
        address: member.address,
        begunAt: member.begunAt,
        group: group.name,
        member,
      })),
    );
    const standalone = resourcesIn(caller)
      .filter(({ type }) => type === 'AWS::EC2::Instance')
      .map(({ stage, returnValues: { ref: id, attributes }, definition: { properties } }) => ({
        id,
        state: STATES[stage],
        spec: specOf(properties, context.owner, context.find),
        group: null,
        subnet: textAt(properties, 'SubnetId'),
        address: textAt(attributes, 'PrivateIp'),
        begunAt: null,
      }));
    return [...members, ...standalone];
  }

  /** The instances with these IDs, or all instances if `ids` is empty. */
  function instancesById(caller: AwsCaller, ids: readonly string[]): readonly Instance[] {
    const allInstances = listInstances(caller);
    const unknownId = ids.find((id) => !allInstances.some((instance) => instance.id === id));
    if (unknownId)
      throw new ServiceError('InvalidInstanceID.NotFound', `The instance ID '${unknownId}' does not exist`);
    return ids.length === 0 ? allInstances : allInstances.filter(({ id }) => ids.includes(id));
  }

  /** The instances that a request names. Rejects those that are resources of a stack. */
  function membersIn(input: JsonMap, caller: AwsCaller) {
    const requested = instancesById(
      caller,
      stringListIn(ownProperty(input, 'InstanceId')) ?? [textAt(input, 'InstanceId')],
    );
    return requested.map(({ group, member, ...instance }) => {
      if (group !== null && member) return { ...instance, group, member };
      throw new ServiceError(
        'OperationNotPermitted',
        `${instance.id} belongs to a stack: change it through the stack (to simulate its loss, run: ${ON_CONTROLLER_HOST.stop(instance.id)})`,
      );
    });
  }

  const rootDiskOf = (caller: AwsCaller, { id, spec }: Instance): RootDisk =>
    storedRootDisks(store, caller).get(rootDiskIdOf(id)) ?? {
      id: rootDiskIdOf(id),
      instance: id,
      zone: spec.zone,
      sizeGiB: 8,
      tags: {},
      deleteOnTermination: true,
      ...spec.rootDisk,
    };
  const attachedDisks = (caller: AwsCaller): readonly RootDisk[] =>
    listInstances(caller).flatMap((instance) => (instance.state === 'terminated' ? [] : rootDiskOf(caller, instance)));

  return {
    ...volumeActions({
      store,
      attachedDisks,
      deleteDisk: async (...args) => succeeded(await instances.deleteDisk(...args)),
    }),
    DescribeInstances(input, caller) {
      const requested = instancesById(caller, stringListIn(ownProperty(input, 'InstanceId')) ?? []);
      const size = Number(textAt(input, 'MaxResults') || 1_000);
      const matches = requested.filter(filterIn(input, FILTERS, ({ spec }) => spec.tags));
      const { page, NextToken } = pageOf(matches, textAt(input, 'NextToken'), size, ({ id }) => id);
      const reservationSet = page.map((instance) => ({
        reservationId: instance.id.replace('i-', 'r-'),
        ownerId: caller.account,
        instancesSet: [describe(instance, rootDiskOf(caller, instance))],
      }));
      return { reservationSet, nextToken: NextToken };
    },
    DescribeInstanceAttribute(input, caller) {
      const [instance] = instancesById(caller, [textAt(input, 'InstanceId')]);
      const attribute = textAt(input, 'Attribute');
      if (attribute === 'disableApiTermination')
        return { instanceId: instance?.id, [attribute]: { value: instance?.member?.isTerminationDisabled ?? false } };
      if (attribute !== 'userData')
        throw new ServiceError('InvalidParameterValue', `The attribute ${attribute} is not emulated`);
      const value = Buffer.from(instance?.spec.userData ?? '').toString('base64');
      return { instanceId: instance?.id, userData: { value } };
    },
    /** The status checks of a running instance always pass. */
    DescribeInstanceStatus(input, caller) {
      const instanceStatusSet = instancesById(caller, stringListIn(ownProperty(input, 'InstanceId')) ?? [])
        .filter(({ state }) => state === 'running' || textAt(input, 'IncludeAllInstances') === 'true')
        .map(({ id, state, member }) => {
          const check = { status: state === 'running' ? 'ok' : 'not-applicable' };
          return {
            instanceId: id,
            instanceState: describeState(state),
            systemStatus: check,
            instanceStatus: check,
            eventsSet: member?.retirement && [describeRetirement(member.retirement)],
          };
        });
      return { instanceStatusSet };
    },
    /** Unlike on AWS, it also schedules a retirement that does not exist yet. A stop completes it, and nothing else does. */
    ModifyInstanceEventStartTime(input, caller) {
      const retirement = { notBefore: textAt(input, 'NotBefore'), isCompleted: false };
      for (const { id, group } of requireState(membersIn(input, caller), 'running'))
        reconcilerOf(caller).change(group, (current) =>
          updateMember(current, id, (member) => ({ ...member, retirement })),
        );
      return { event: describeRetirement(retirement) };
    },
    ModifyInstanceAttribute(input, caller) {
      const protection = textAt(input, 'DisableApiTermination', 'Value');
      const [mapping] = listAt(input, 'BlockDeviceMapping');
      const InstanceType = textAt(input, 'InstanceType', 'Value');
      const SecurityGroupIds = stringListIn(ownProperty(input, 'GroupId'));
      if ([protection, mapping, InstanceType, SecurityGroupIds].filter(Boolean).length !== 1)
        throw new ServiceError(
          'InvalidParameterCombination',
          'Specify one of DisableApiTermination, BlockDeviceMapping, InstanceType and GroupId',
        );
      if (mapping && textAt(mapping, 'DeviceName') !== ROOT_DEVICE)
        throw new ServiceError(
          'InvalidInstanceAttributeValue',
          `No device is currently mapped at ${textAt(mapping, 'DeviceName')}`,
        );
      for (const instance of requireState(membersIn(input, caller), 'pending', 'running', 'stopped')) {
        if (InstanceType) requireState([instance], 'stopped');
        const modified = {
          ...instance.member.modified,
          ...(SecurityGroupIds ? { SecurityGroupIds } : { InstanceType }),
        };
        const changes = protection ? { isTerminationDisabled: protection === 'true' } : { modified };
        const deleteOnTermination = textAt(mapping, 'Ebs', 'DeleteOnTermination') !== 'false';
        const disk = { ...rootDiskOf(caller, instance), deleteOnTermination };
        if (mapping) storedRootDisks(store, caller).put(disk.id, disk);
        else
          reconcilerOf(caller).change(instance.group, (group) =>
            updateMember(group, instance.id, (member) => ({ ...member, ...changes })),
          );
      }
      return { return: true };
    },
    async StopInstances(input, caller, signal) {
      const requested = requireState(membersIn(input, caller), 'running', 'stopped');
      for (const { id, group } of requested) {
        succeeded(await instances.stop(id, signal));
        reconcilerOf(caller).change(group, (current) => withLost(current, id, true));
      }
      return transitions(requested, 'stopping');
    },
    async StartInstances(input, caller, signal) {
      const requested = requireState(membersIn(input, caller), 'running', 'stopped');
      for (const { id, group, member, spec } of requested.filter(({ state }) => state === 'stopped')) {
        const membership = { group: reconcilerOf(caller).get(group)?.key ?? '', launch: member.launch };
        const address = succeeded(await instances.start(id, membership, spec, signal));
        reconcilerOf(caller).change(group, (current) => withStarted(current, id, address, clock.now()));
      }
      return transitions(requested, 'pending');
    },
    DescribeAvailabilityZones(input, { region }) {
      const names = stringListIn(ownProperty(input, 'ZoneName')) ?? [];
      const availabilityZoneInfo = zonesOf(region)
        .map((zoneName) => ({ zoneName, zoneState: 'available', regionName: region }))
        .filter(({ zoneName }) => names.length === 0 || names.includes(zoneName))
        .filter(filterIn(input, ZONE_FILTERS));
      return { availabilityZoneInfo };
    },
    /** Every zone offers every type. */
    DescribeInstanceTypeOfferings(input, { region }) {
      const filter = listAt(input, 'Filter').find((each) => textAt(each, 'Name') === 'instance-type');
      const types = stringListIn(jsonAt(filter ?? {}, 'Value')) ?? [];
      const locationType = textAt(input, 'LocationType') || 'region';
      const locations = locationType === 'region' ? [region] : zonesOf(region);
      const offerings = types.flatMap((instanceType) =>
        locations.map((location) => ({ instanceType, locationType, location })),
      );
      return { instanceTypeOfferingSet: offerings };
    },
    DescribeSubnets(input, caller) {
      const ids = stringListIn(ownProperty(input, 'SubnetId')) ?? [];
      const subnetSet = resourcesIn(caller)
        .filter(
          ({ type, returnValues }) =>
            type === 'AWS::EC2::Subnet' && (ids.length === 0 || ids.includes(returnValues.ref)),
        )
        .map(({ returnValues, definition: { properties } }) => ({
          subnetId: returnValues.ref,
          vpcId: textAt(properties, 'VpcId'),
          availabilityZone: textAt(properties, 'AvailabilityZone'),
        }));
      return { subnetSet };
    },
    RunInstances(input) {
      if (textAt(input, 'DryRun') !== 'true')
        throw new ServiceError('InvalidAction', 'ec2 RunInstances is emulated only as a dry run.');
      throw new ServiceError('DryRunOperation', 'Request would have succeeded, but DryRun flag is set.', 412);
    },
    async TerminateInstances(input, caller, signal) {
      const requested = membersIn(input, caller);
      const guarded = requested.find(({ member, state }) => member.isTerminationDisabled && state !== 'terminated');
      if (guarded)
        throw new ServiceError(
          'OperationNotPermitted',
          `The instance '${guarded.id}' may not be terminated. Modify its 'disableApiTermination' instance attribute and try again.`,
        );
      for (const { id, group } of requested) {
        succeeded(await instances.remove(id, signal));
        reconcilerOf(caller).change(group, (current) => withLost(current, id));
      }
      return transitions(requested, 'terminated');
    },
  };
}

const STATES: Readonly<Record<StackResource['stage'], State>> = {
  creating: 'pending',
  updating: 'running',
  ready: 'running',
  deleting: 'shutting-down',
};

function succeeded<T>(result: Result<T, string>): T {
  if (!result.ok) throw new ServiceError('InternalError', result.problem, 500);
  return result.value;
}

function requireState<T extends Instance>(instances: readonly T[], ...allowed: readonly State[]): readonly T[] {
  const other = instances.find(({ state }) => !allowed.includes(state));
  if (other) throw new ServiceError('IncorrectInstanceState', `The instance '${other.id}' is ${other.state}.`);
  return instances;
}

const transitions = (instances: readonly Instance[], next: State): OutputMap => ({
  instancesSet: instances.map(({ id, state }) => ({
    instanceId: id,
    currentState: describeState(next),
    previousState: describeState(state),
  })),
});

function stateOf({ isRunning, isStopped, startedAt, state }: GroupMember): State {
  if (startedAt === null && state === 'Pending') return 'pending';
  if (!isRunning) return isStopped && state !== 'Terminated' ? 'stopped' : 'terminated';
  return state === 'Terminating' || state === 'Terminating:Proceed' ? 'shutting-down' : 'running';
}

const describeRetirement = ({ notBefore, isCompleted }: NonNullable<GroupMember['retirement']>): OutputMap => ({
  code: 'instance-stop',
  description: `${isCompleted ? '[Completed] ' : ''}The instance is running on degraded hardware`,
  notBefore,
});

const describeState = (name: State): OutputMap => ({ code: STATE_CODES[name], name });

const describe = ({ id, state, spec, subnet, address, begunAt }: Instance, disk: RootDisk): OutputMap => ({
  instanceId: id,
  imageId: spec.image,
  instanceState: describeState(state),
  instanceType: spec.type,
  groupSet: state === 'terminated' ? [] : spec.securityGroups?.map((groupId) => ({ groupId })),
  privateDnsName: id,
  dnsName: address,
  privateIpAddress: address,
  ipAddress: address,
  placement: { availabilityZone: spec.zone },
  subnetId: subnet,
  vpcId: spec.vpc,
  launchTime: begunAt === null ? undefined : new Date(begunAt),
  rootDeviceName: ROOT_DEVICE,
  blockDeviceMapping:
    state === 'terminated'
      ? []
      : [
          {
            deviceName: ROOT_DEVICE,
            ebs: { volumeId: disk.id, status: 'attached', deleteOnTermination: disk.deleteOnTermination },
          },
        ],
  tagSet: Object.entries(spec.tags).map(([key, value]) => ({ key, value })),
});

interface Zone {
  readonly zoneName: string;
  readonly zoneState: string;
  readonly regionName: string;
}
const ZONE_FILTERS: Filters<Zone> = {
  'region-name': ({ regionName }) => regionName,
  state: ({ zoneState }) => zoneState,
  'zone-name': ({ zoneName }) => zoneName,
};

const FILTERS: Filters<Instance> = {
  'availability-zone': ({ spec }) => spec.zone,
  'image-id': ({ spec }) => spec.image,
  'instance-id': ({ id }) => id,
  'instance-state-name': ({ state }) => state,
  'instance-type': ({ spec }) => spec.type,
  'private-ip-address': ({ address }) => address,
  'subnet-id': ({ subnet }) => subnet,
  'vpc-id': ({ spec }) => spec.vpc,
};
