import { DescribeLifecycleHooksCommand, type LifecycleHook } from '@aws-sdk/client-auto-scaling';
import { AWS_CLI } from '../../../model/commands.ts';
import { commandStep } from '../../../model/diagnosis.ts';
import { isPaused, manuallySuspended } from '../autoscaling/processes.ts';
import { TERMINATION_HOOK } from '../termination-hook.ts';
import { type ComparedCluster, type Comparison, type Finding, isStable } from './comparison.ts';

/** The same in every released pool template. */
const HOOK = {
  LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING',
  HeartbeatTimeout: 300,
  DefaultResult: 'CONTINUE',
} as const;

/** The groups from the built-in templates, except those that are being deleted. */
export const builtInGroups = ({ plans }: ComparedCluster) =>
  plans.flatMap(({ stack, desired, groups }) =>
    groups.flatMap(({ pool, group, bound }) =>
      stack && !bound && !group.isDeleting && !stack.status.startsWith('DELETE_')
        ? { pool, stack, desired, group }
        : [],
    ),
  );

const findingOf = (group: string, difference: string, remedy: string, command: string): Finding => ({
  stack: group,
  what: `Auto Scaling group ${group}`,
  difference,
  nextSteps: [commandStep(`${remedy}: `, command)],
});

const changeGroup = (action: string, group: string, options: Parameters<typeof AWS_CLI.call>[2]): string =>
  AWS_CLI.call('autoscaling', action, { 'auto-scaling-group-name': group, ...options });

/** The drift that the listing of the groups shows, and that skep does not correct. */
export const groupFindings = (cluster: ComparedCluster): readonly Finding[] =>
  builtInGroups(cluster).flatMap(({ group }) => {
    const { name } = group;
    // Suspended launches are a hold while an instance is awaited.
    const suspended = manuallySuspended(group).filter((process) => process !== 'Launch' || !isPaused(group));
    const unprotected = group.instances.flatMap(({ id, isUnprotected }) => (isUnprotected ? id : [])).sort();
    const findings: Finding[] = [];
    if (suspended.length > 0) {
      const command = AWS_CLI.resumeProcesses(name, suspended);
      findings.push(findingOf(name, `someone has suspended ${suspended.join(', ')}`, 'to undo that', command));
    }
    if (unprotected.length > 0) {
      const command = changeGroup('set-instance-protection', name, {
        'instance-ids': unprotected,
        'protected-from-scale-in': [],
      });
      findings.push(
        findingOf(name, `scale-in protection is off for ${unprotected.join(', ')}`, 'to restore it', command),
      );
    }
    return findings;
  });

export const hookComparisons = (cluster: ComparedCluster): readonly Comparison[] =>
  builtInGroups(cluster).map(({ stack, group: { name } }) => ({
    what: 'lifecycle hooks',
    stack,
    isStable: isStable(stack),
    async compare({ autoscaling }, abortSignal) {
      const command = new DescribeLifecycleHooksCommand({ AutoScalingGroupName: name });
      const { LifecycleHooks } = await autoscaling.send(command, { abortSignal });
      if (!LifecycleHooks) throw new Error('the response has no LifecycleHooks');
      return compareHooks(name, LifecycleHooks);
    },
  }));

function compareHooks(group: string, hooks: readonly LifecycleHook[]): readonly Finding[] {
  const own = hooks.find(({ LifecycleHookName }) => LifecycleHookName === TERMINATION_HOOK);
  const added = hooks
    .filter((hook) => hook !== own)
    .map(({ LifecycleHookName: name = '' }): Finding => {
      const command = changeGroup('delete-lifecycle-hook', group, { 'lifecycle-hook-name': name });
      const difference = `the lifecycle hook ${name} is not declared, and can delay launches or terminations`;
      return {
        ...findingOf(group, difference, `or delete it from ${group}`, command),
        addition: { kind: 'HookAdded', name },
      };
    });
  const changed = (Object.keys(HOOK) as (keyof typeof HOOK)[]).filter((key) => own?.[key] !== HOOK[key]);
  if (changed.length === 0) return added;
  const difference = own
    ? `has ${changed.map((key) => `${key} ${own[key]} instead of ${HOOK[key]}`).join(', ')}`
    : 'is missing, so a terminated instance is not drained';
  const command = changeGroup('put-lifecycle-hook', group, {
    'lifecycle-hook-name': TERMINATION_HOOK,
    'lifecycle-transition': HOOK.LifecycleTransition,
    'heartbeat-timeout': HOOK.HeartbeatTimeout,
    'default-result': HOOK.DefaultResult,
  });
  return [findingOf(group, `the lifecycle hook ${TERMINATION_HOOK} ${difference}`, 'to restore it', command), ...added];
}
