import { fail, ok, type Result } from '../../../base/result.ts';
import { isList, type Json, type JsonMap, listAt, ownProperty, textAt } from '../../template/json.ts';
import { specOf } from '../ec2/instance-spec.ts';
import type { GroupRecord, Hook, Subnet } from './group.ts';
import { type GroupContext, launchOf, withLaunch } from './launch.ts';

const LAUNCH_PROPERTIES = ['LaunchConfigurationName', 'LaunchTemplate', 'MixedInstancesPolicy'] as const;

/** An empty, unconfigured group. */
export const createGroup = (name: string, key: string, createdAt: number): GroupRecord => ({
  name,
  key,
  createdAt,
  min: 0,
  max: 0,
  desired: 0,
  launched: {},
  launches: [],
  subnets: [],
  protectsNew: false,
  healthCheck: { type: 'EC2', graceS: 0 },
  suspended: {},
  tags: [],
  hooks: [],
  balancers: { targetGroups: [], classic: [] },
  members: [],
  serial: 0,
  rolling: null,
});

/**
 * Applies settings from a template or an API request, which use the same AWS names. Unspecified settings are preserved,
 * including a manually set desired capacity.
 */
export function withSettings(
  group: GroupRecord,
  properties: JsonMap,
  context: GroupContext,
): Result<GroupRecord, string> {
  const text = (name: string, fallback: string): string => textAt(properties, name) || fallback;
  const number = (name: string, fallback: number): number => Number(text(name, String(fallback)));
  const min = number('MinSize', group.min);
  const max = number('MaxSize', group.max);
  const desired = number('DesiredCapacity', Math.min(Math.max(group.desired, min), max));
  if (!(0 <= min && min <= desired && desired <= max))
    return fail(`Desired capacity:${desired} must be between the specified min size:${min} and max size:${max}`);
  const launched = Object.fromEntries(
    LAUNCH_PROPERTIES.flatMap((name) => {
      const value = ownProperty(properties, name);
      return value === undefined ? [] : [[name, value]];
    }),
  );
  const { healthCheck, balancers } = group;
  const next: GroupRecord = {
    ...group,
    min,
    max,
    desired,
    subnets: subnetsIn(properties, context) ?? group.subnets,
    launched: Object.keys(launched).length > 0 ? launched : group.launched,
    protectsNew: text('NewInstancesProtectedFromScaleIn', String(group.protectsNew)) === 'true',
    healthCheck: {
      type: text('HealthCheckType', healthCheck.type),
      graceS: number('HealthCheckGracePeriod', healthCheck.graceS),
    },
    balancers: {
      targetGroups: stringListIn(ownProperty(properties, 'TargetGroupARNs')) ?? balancers.targetGroups,
      classic: stringListIn(ownProperty(properties, 'LoadBalancerNames')) ?? balancers.classic,
    },
    tags:
      ownProperty(properties, 'Tags') === undefined
        ? group.tags
        : listAt(properties, 'Tags').map((tag) => ({
            key: textAt(tag, 'Key'),
            value: textAt(tag, 'Value'),
            isPropagated: textAt(tag, 'PropagateAtLaunch') === 'true',
          })),
  };
  if (next.subnets.length === 0) return fail('At least one Availability Zone or VPC Subnet is required.');
  const current = withLaunch(next, context.find);
  if (!launchOf(next.launched, context.find)) return fail('the launch template or launch configuration does not exist');
  const hooks = listAt(properties, 'LifecycleHookSpecificationList');
  return ok(
    hooks.reduce<GroupRecord>(
      (updated, hook) => withHook(updated, hookOf(textAt(hook, 'LifecycleHookName'), hook)),
      current,
    ),
  );
}

function subnetsIn(properties: JsonMap, { owner, find }: GroupContext): readonly Subnet[] | null {
  const ids = stringListIn(ownProperty(properties, 'VPCZoneIdentifier')) ?? [];
  if (ids.length > 0) return ids.map((id) => ({ id, zone: specOf({ SubnetId: id }, owner, find).zone }));
  const zones = stringListIn(ownProperty(properties, 'AvailabilityZones')) ?? [];
  return zones.length > 0 ? zones.map((zone) => ({ id: '', zone })) : null;
}

/** @param properties the hook's AWS properties, from a template or an API request */
export const hookOf = (name: string, properties: Json): Hook => ({
  name,
  transition: textAt(properties, 'LifecycleTransition'),
  timeoutMs: Number(textAt(properties, 'HeartbeatTimeout') || 3_600) * 1_000,
  result: textAt(properties, 'DefaultResult') === 'CONTINUE' ? 'CONTINUE' : 'ABANDON',
});

export const withHook = (group: GroupRecord, hook: Hook): GroupRecord => ({
  ...group,
  hooks: [...group.hooks.filter(({ name }) => name !== hook.name), hook],
});

/** Parses a list of strings, each of which may itself be comma-separated. */
export function stringListIn(value: Json | undefined): readonly string[] | null {
  if (value === undefined) return null;
  const texts = (isList(value) ? value : [value]).flatMap((item) => String(item).split(','));
  return texts.map((item) => item.trim()).filter(Boolean);
}
