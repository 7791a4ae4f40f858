import { AWS_CLI } from '../../../model/commands.ts';
import { commandStep, losingData, type NextStep } from '../../../model/diagnosis.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { UnmanagedResource } from '../../../model/observed.ts';
import type { ClusterRef } from '../../refs.ts';
import { deletedTargetGroups } from '../balancer/view.ts';
import { actionForStatus, isCreateFailed } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { baseStack, isPoolStack, poolOf, TAG } from '../names.ts';
import { hasCustomTemplate } from '../own-template/own-stack.ts';
import type { Sweep } from '../sweeps.ts';
import type { PoolGroup } from './pool-groups.ts';

/** An existing stack of a cluster. */
export interface ClusterStack {
  readonly stack: DescribedStack;
  /** Empty if the stack has no group or its creation failed. */
  readonly groups: readonly PoolGroup[];
}

const stacksNamedFor = ({ cluster }: ClusterRef, { stacks }: Sweep): readonly DescribedStack[] =>
  [...stacks.values()].filter(({ name }) => name === baseStack(cluster) || poolOf(cluster, name) !== null);

const isManaged = (ref: ClusterRef, { tags }: DescribedStack, owner: string): boolean =>
  tags[TAG.owner] === owner && tags[TAG.cluster] === ref.cluster && TAG.template in tags === hasCustomTemplate(ref);

/**
 * Returns a cluster's stacks. Groups from the built-in templates are named after their stacks, so the sweep includes
 * them.
 */
export const stacksOf = (ref: ClusterRef, sweep: Sweep, owner: string): readonly ClusterStack[] =>
  stacksNamedFor(ref, sweep)
    .filter((stack) => actionForStatus(stack.status) !== 'make' && isManaged(ref, stack, owner))
    .map((stack) => {
      const group = isCreateFailed(stack.status) ? undefined : sweep.groups.get(stack.name);
      const pool = poolOf(ref.cluster, stack.name) ?? '';
      return {
        stack,
        groups: group ? [{ pool, group, bound: null, lostTargets: deletedTargetGroups(ref, sweep, group) }] : [],
      };
    });

/**
 * Stacks that are still in review. They are empty, so they matter only when the cluster is deleted. CloudFormation has
 * not tagged them yet, so they are matched by name, which is unique in an account.
 */
export const stacksInReview = (ref: ClusterRef, sweep: Sweep, owner: string): readonly DescribedStack[] =>
  stacksNamedFor(ref, sweep).filter(
    ({ status, tags }) => status === 'REVIEW_IN_PROGRESS' && (tags[TAG.owner] ?? owner) === owner,
  );

/** Whether the stack has no owner, as after someone replaced its tags. */
export const isUntagged = ({ tags, status }: DescribedStack): boolean =>
  !(TAG.owner in tags) && actionForStatus(status) !== 'make';

export const untaggedMachinesOf = (ref: ClusterRef, sweep: Sweep): readonly string[] =>
  stacksNamedFor(ref, sweep)
    .filter(isUntagged)
    .flatMap(({ name }) => sweep.groups.get(name)?.instances.map(({ id }) => id) ?? []);

/** How an operator gives up the cluster's machines. Their groups would replace terminated instances. Null without a managers' stack. */
export function poolsDeletionOf({ cluster }: ClusterRef, stacks: readonly ClusterStack[]): readonly NextStep[] | null {
  if (stacks.every(({ stack }) => poolOf(cluster, stack.name) !== MANAGERS)) return null;
  const commands = stacks
    .filter(({ stack }) => isPoolStack(stack.name) && stack.status !== 'DELETE_IN_PROGRESS')
    // A group has only a name, so the command that fails in another account comes first.
    .map(({ stack: { id, name }, groups }) =>
      [AWS_CLI.unprotectStack(id), ...groups.map(() => AWS_CLI.deleteGroup(name, id)), AWS_CLI.deleteStack(id)].join(
        ' && ',
      ),
    );
  const purpose = 'or, to have the cluster created again, delete its pools, which loses the swarm and their volumes: ';
  return commands.map((command, i) => losingData(commandStep(i === 0 ? purpose : 'then ', command)));
}

/** Unmanaged stacks whose names collide with the cluster's. A stack in review has no owner yet. */
export const unmanagedStacksOf = (
  ref: ClusterRef,
  sweep: Sweep,
  owner: string,
  isSkipped: (stack: DescribedStack) => boolean = () => false,
): readonly UnmanagedResource[] =>
  stacksNamedFor(ref, sweep)
    .filter((stack) => !isSkipped(stack) && !(hasCustomTemplate(ref) && isPoolStack(stack.name)))
    .filter((stack) => actionForStatus(stack.status) !== 'make' && !isManaged(ref, stack, owner))
    .map(({ name, tags }) => ({ what: `stack ${name}`, why: unmanagedReason(tags, owner) }));

function unmanagedReason(tags: DescribedStack['tags'], owner: string): string {
  const stackOwner = tags[TAG.owner];
  if (!stackOwner) return `it has no tag ${TAG.owner}`;
  if (stackOwner !== owner) return `it belongs to owner ${stackOwner}`;
  return TAG.template in tags
    ? 'it was created from a custom template that the cluster spec no longer references'
    : "it was created from skep's built-in template";
}
