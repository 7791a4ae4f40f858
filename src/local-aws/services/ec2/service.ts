import { ON_CONTROLLER_HOST } from '../../../model/commands.ts';
import { pageOf } from '../../protocol/page.ts';
import { type Caller, type OutputMap, type Service, ServiceError } from '../../protocol/service.ts';
import { zonesOf } from '../../template/evaluate.ts';
import { type JsonMap, jsonAt, listAt, ownProperty, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import type { Member } from '../autoscaling/group.ts';
import { specFor } from '../autoscaling/launch.ts';
import { withLost } from '../autoscaling/lifecycle.ts';
import type { GroupReconciler } from '../autoscaling/reconciler.ts';
import { stringListIn } from '../autoscaling/settings.ts';
import { type InstanceSpec, specOf } from './instance-spec.ts';
import type { Machines } from './instances.ts';

interface Ec2Options {
  reconcilerOf(caller: Caller): GroupReconciler;
  /** The resources of all stacks. */
  resourcesIn(caller: Caller): readonly StackResource[];
  readonly instances: Machines;
}

type State = keyof typeof STATE_CODES;
const STATE_CODES = { pending: 0, running: 16, 'shutting-down': 32, terminated: 48 } as const;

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
}

/** The small subset of Amazon EC2 that swarm clients use, mainly to list instances. */
export function ec2({ reconcilerOf, resourcesIn, instances }: Ec2Options): Service {
  function listInstances(caller: Caller): readonly Instance[] {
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
  function instancesById(caller: Caller, ids: readonly string[]): readonly Instance[] {
    const allInstances = listInstances(caller);
    const unknownId = ids.find((id) => !allInstances.some((instance) => instance.id === id));
    if (unknownId)
      throw new ServiceError('InvalidInstanceID.NotFound', `The instance ID '${unknownId}' does not exist`);
    return ids.length === 0 ? allInstances : allInstances.filter(({ id }) => ids.includes(id));
  }

  return {
    DescribeInstances(input, caller) {
      const requested = instancesById(caller, stringListIn(ownProperty(input, 'InstanceId')) ?? []);
      const size = Number(textAt(input, 'MaxResults') || 1_000);
      const matches = requested.filter(filterIn(input, FILTERS, ({ spec }) => spec.tags));
      const { page, NextToken } = pageOf(matches, textAt(input, 'NextToken'), size, ({ id }) => id);
      const reservationSet = page.map((instance) => ({
        reservationId: instance.id.replace('i-', 'r-'),
        ownerId: caller.account,
        instancesSet: [describe(instance)],
      }));
      return { reservationSet, nextToken: NextToken };
    },
    DescribeInstanceAttribute(input, caller) {
      const [instance] = instancesById(caller, [textAt(input, 'InstanceId')]);
      const attribute = textAt(input, 'Attribute');
      if (attribute !== 'userData')
        throw new ServiceError('InvalidParameterValue', `The attribute ${attribute} is not emulated`);
      const value = Buffer.from(instance?.spec.userData ?? '').toString('base64');
      return { instanceId: instance?.id, userData: { value } };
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
      const requested = instancesById(caller, stringListIn(ownProperty(input, 'InstanceId')) ?? []);
      const standalone = requested.find(({ group }) => group === null);
      if (standalone)
        throw new ServiceError(
          'OperationNotPermitted',
          `${standalone.id} belongs to a stack: delete it through the stack (to simulate its loss, run: ${ON_CONTROLLER_HOST.stop(standalone.id)})`,
        );
      for (const { id, group } of requested) {
        const removed = await instances.remove(id, signal);
        if (!removed.ok) throw new ServiceError('InternalError', removed.problem, 500);
        reconcilerOf(caller).change(group ?? '', (current) => withLost(current, id));
      }
      const instancesSet = requested.map(({ id, state }) => ({
        instanceId: id,
        currentState: describeState('terminated'),
        previousState: describeState(state),
      }));
      return { instancesSet };
    },
  };
}

const STATES: Readonly<Record<StackResource['stage'], State>> = {
  creating: 'pending',
  updating: 'running',
  ready: 'running',
  deleting: 'shutting-down',
};

function stateOf({ isRunning, startedAt, state }: Member): State {
  if (startedAt === null && state === 'Pending') return 'pending';
  if (!isRunning) return 'terminated';
  return state === 'Terminating' || state === 'Terminating:Proceed' ? 'shutting-down' : 'running';
}

const describeState = (name: State): OutputMap => ({ code: STATE_CODES[name], name });

const describe = ({ id, state, spec, subnet, address, begunAt }: Instance): OutputMap => ({
  instanceId: id,
  imageId: spec.image,
  instanceState: describeState(state),
  instanceType: spec.type,
  privateDnsName: id,
  dnsName: address,
  privateIpAddress: address,
  ipAddress: address,
  placement: { availabilityZone: spec.zone },
  subnetId: subnet,
  vpcId: spec.vpc,
  launchTime: begunAt === null ? undefined : new Date(begunAt),
  tagSet: Object.entries(spec.tags).map(([key, value]) => ({ key, value })),
});

type Filters<T> = Readonly<Record<string, (item: T) => string>>;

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

/** An item must match every filter, each on at least one value. @param tags returns the tags for `tag:…` filters */
function filterIn<T>(
  input: JsonMap,
  filters: Filters<T>,
  tags?: (item: T) => Readonly<Record<string, string>>,
): (item: T) => boolean {
  const tests = listAt(input, 'Filter').map((filter) => {
    const name = textAt(filter, 'Name');
    const values = stringListIn(jsonAt(filter, 'Value')) ?? [];
    const read = Object.hasOwn(filters, name) ? filters[name] : undefined;
    const tag = tags && /^tag:(.*)/.exec(name)?.[1];
    if (!read && tag === undefined) throw new ServiceError('InvalidParameterValue', `The filter '${name}' is invalid`);
    return (item: T): boolean => {
      const value = tag === undefined ? read?.(item) : tags?.(item)[tag];
      return value !== undefined && values.some((pattern) => matchesWildcard(value, pattern));
    };
  });
  return (item) => tests.every((test) => test(item));
}

/** Matches an EC2 filter pattern, in which `*` is any string and `?` any character. */
const matchesWildcard = (value: string, pattern: string): boolean =>
  new RegExp(
    `^${pattern
      .replace(/[.+^${}()|[\]\\]/g, '\\$&')
      .replaceAll('*', '.*')
      .replaceAll('?', '.')}$`,
    's',
  ).test(value);
