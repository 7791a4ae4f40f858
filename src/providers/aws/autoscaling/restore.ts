import {
  type AutoScalingClient,
  UpdateAutoScalingGroupCommand,
  type UpdateAutoScalingGroupCommandInput,
} from '@aws-sdk/client-auto-scaling';
import { ok } from '../../../base/result.ts';
import type { AsyncResult } from '../../../model/problem.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { callAws } from '../problems.ts';
import type { Group, GroupSettings } from './groups.ts';

/** The names of the settings in the API. */
const NAMES: Readonly<Record<Exclude<keyof GroupSettings, 'launchTemplateVersion'>, string>> = {
  minSize: 'MinSize',
  maxSize: 'MaxSize',
  healthCheckType: 'HealthCheckType',
  protectsNewInstances: 'NewInstancesProtectedFromScaleIn',
  subnets: 'VPCZoneIdentifier',
};

/**
 * The group's expected settings, from skep's template and the stack's parameters and outputs. A setting that the stack
 * does not report is left as it is.
 */
const expectedSettingsOf = ({ parameters, outputs }: DescribedStack, actual: GroupSettings): GroupSettings => ({
  minSize: 0,
  healthCheckType: 'EC2',
  protectsNewInstances: true,
  maxSize: Number(parameters.MaxSize ?? actual.maxSize),
  subnets: parameters.Subnets?.split(',').sort() ?? actual.subnets,
  launchTemplateVersion: outputs?.LaunchTemplateVersion ?? actual.launchTemplateVersion,
});

/**
 * Describes drift in the group's settings. Call only while the stack is stable, because a stack update also changes the
 * group.
 */
export const settingDifferences = (group: Group, stack: DescribedStack): readonly string[] => {
  const { name, settings } = group;
  const expected = expectedSettingsOf(stack, settings);
  return (Object.keys(NAMES) as (keyof typeof NAMES)[])
    .filter((key) => `${settings[key]}` !== `${expected[key]}`)
    .map((key) => `${name}: ${NAMES[key]} is ${settings[key]}, but its stack specifies ${expected[key]}`)
    .concat(launchTemplateDifference(group, stack) ?? []);
};

/**
 * How the group's launch template differs from the stack's, or null. New instances would never match the spec, so skep would
 * replace them forever. skep cannot correct this, because that requires permission to launch instances (User Guide,
 * "Control launch template usage").
 */
export function launchTemplateDifference(
  { name, settings, launchTemplate = name }: Group,
  stack: DescribedStack,
): string | null {
  if (launchTemplate !== name)
    return `${name}: the launch template is ${launchTemplate}, but its stack specifies ${name}`;
  const expected = expectedSettingsOf(stack, settings).launchTemplateVersion;
  if (expected && !settings.launchTemplateVersion)
    return `${name}: it names no launch template version, as with a mixed instances policy, but its stack specifies ${expected}`;
  return settings.launchTemplateVersion === expected
    ? null
    : `${name}: the launch template version is ${settings.launchTemplateVersion}, but its stack specifies ${expected}`;
}

/** Restores all settings but the launch template. */
export async function restoreSettings(
  client: AutoScalingClient,
  group: Group,
  stack: DescribedStack,
  signal: AbortSignal,
): AsyncResult {
  const { launchTemplateVersion: _, ...expected } = expectedSettingsOf(stack, group.settings);
  const { launchTemplateVersion: __, ...actual } = group.settings;
  if (JSON.stringify(actual) === JSON.stringify({ ...actual, ...expected })) return ok(undefined);
  const { minSize: MinSize, maxSize: MaxSize, healthCheckType: HealthCheckType } = expected;
  const additional = {
    NewInstancesProtectedFromScaleIn: expected.protectsNewInstances,
    VPCZoneIdentifier: expected.subnets.join(','),
  };
  return update(client, group, { MinSize, MaxSize, HealthCheckType, ...additional }, signal);
}

/** Sets each group's minimum size to zero. */
export async function clearMinSize(
  client: AutoScalingClient,
  groups: readonly Group[],
  signal: AbortSignal,
): AsyncResult {
  for (const group of groups.filter(({ settings }) => settings.minSize > 0)) {
    const result = await update(client, group, { MinSize: 0 }, signal);
    if (!result.ok) return result;
  }
  return ok(undefined);
}

const update = (
  client: AutoScalingClient,
  { name: AutoScalingGroupName }: Group,
  changes: Omit<UpdateAutoScalingGroupCommandInput, 'AutoScalingGroupName'>,
  signal: AbortSignal,
): AsyncResult =>
  callAws(`the group ${AutoScalingGroupName}`, signal, async () => {
    const command = new UpdateAutoScalingGroupCommand({ AutoScalingGroupName, ...changes });
    await client.send(command, { abortSignal: signal });
  });
