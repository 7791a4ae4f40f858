import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { fail, ok, type Result } from '../../base/result.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Machine, SharedInfrastructure } from '../../model/observed.ts';
import { REGION_FIELD } from '../../model/other-region.ts';
import { type AsyncResult, type Problem, refused } from '../../model/problem.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { ClusterRef } from '../refs.ts';
import { capacityFor, poolLimitsOf } from './autoscaling/capacity.ts';
import { growGroup } from './autoscaling/resize.ts';
import { clearMinSize } from './autoscaling/restore.ts';
import { createBalancer } from './balancer/balancer.ts';
import { balancerOf } from './balancer/view.ts';
import { createProtectionReader } from './cloudformation/protection.ts';
import { removeStack } from './cloudformation/remove.ts';
import { actionForStatus, describeWait, isCreateFailed } from './cloudformation/stack-status.ts';
import type { DescribedStack } from './cloudformation/stacks.ts';
import { observeResources, type ResourceOptions } from './drift/observe.ts';
import { type AwsMachinesOptions, createMachinesObserver } from './machines.ts';
import { ACCOUNT_STACK, isPoolStack } from './names.ts';
import { createBoundGroups } from './own-template/bound-groups.ts';
import { boundPools, hasCustomTemplate } from './own-template/own-stack.ts';
import { parameterValues, type ValuesOptions } from './own-template/parameter-values.ts';
import { planCustomStack } from './own-template/plan-own-stack.ts';
import { redactResult, secretsOf } from './own-template/redact.ts';
import { callAws } from './problems.ts';
import { emptyGroup, type RemovalOptions, removeInstance } from './removal.ts';
import type { StoredTemplates } from './s3/stored-templates.ts';
import type { StackOptions } from './shipped/desired-stacks.ts';
import { planStacks } from './shipped/plan-stacks.ts';
import type { AmiResolver } from './ssm/images.ts';
import { imageOf } from './ssm/images.ts';
import type { Refusal } from './stacks/blockers.ts';
import {
  type ClusterStack,
  isUntagged,
  poolsDeletionOf,
  stacksInReview,
  stacksOf,
  unmanagedStacksOf,
  untaggedMachinesOf,
} from './stacks/cluster-stacks.ts';
import { controllerAgentOf } from './stacks/controller-agent.ts';
import { correctStack } from './stacks/correct.ts';
import { createStackDetails } from './stacks/details.ts';
import { previewStacks } from './stacks/preview.ts';
import { type CloudFormationPlan, withLostTags, withoutUpdate } from './stacks/stack-plan.ts';
import { viewDeletingStacks, viewStacks } from './stacks/view.ts';
import { termOf } from './swarm/swarm-options.ts';
import type { Sweep } from './sweeps.ts';

/** Dependencies for managing the clusters of one account and region. */
export interface AwsInfrastructureOptions
  extends StackOptions,
    ValuesOptions,
    AwsMachinesOptions,
    RemovalOptions,
    ResourceOptions {
  readonly cloudformation: CloudFormationClient;
  /** The configured region. Rejects if none is set. */
  readonly region: () => Promise<string>;
  readonly sweep: (signal: AbortSignal) => AsyncResult<Sweep>;
  readonly images: Pick<AmiResolver, 'named'>;
  readonly templates: Pick<StoredTemplates, 'put'>;
  /** Counts the cluster's leftover table items, written by the agents and the controller. */
  readonly countLeftovers: (cluster: ClusterName, signal: AbortSignal) => AsyncResult<number>;
  /** Deletes the leftover items. */
  readonly deleteLeftovers: (
    ref: { readonly cluster: ClusterName; readonly term: number },
    signal: AbortSignal,
  ) => AsyncResult;
}

/** Auto Scaling gives up after a day of failed launches, so an older failure explains no missing instance. */
const MAX_LAUNCH_FAILURE_AGE_MS = 86_400_000;

/** A cluster's observed stacks. */
interface ExistingStacks {
  readonly sweep: Sweep;
  readonly stacks: readonly ClusterStack[];
}

/** The observed stacks, each paired with its desired state. */
interface DesiredStacks {
  readonly plans: readonly CloudFormationPlan[];
  /** What each image reference currently resolves to. */
  readonly images: SharedInfrastructure['images'];
}

export interface AwsInfrastructure extends Omit<Infrastructure, 'hints'> {
  /** Whether one of the cluster's groups lists the instance as InService now. */
  isInService(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult<boolean>;
}

/**
 * Manages CloudFormation stacks, their Auto Scaling groups and the instances. The built-in templates create several
 * stacks per cluster, and a custom template creates one. The two cases differ only in how groups are found and how the
 * desired stacks are computed.
 */
export function createAwsInfrastructure(options: AwsInfrastructureOptions): AwsInfrastructure {
  const { owner, cloudformation, autoscaling, templates, clock } = options;
  const machinesOf = createMachinesObserver(options);
  const balancer = createBalancer(options);
  const details = createStackDetails(options);
  const boundGroups = createBoundGroups(cloudformation, autoscaling);
  const withProtection = createProtectionReader(cloudformation, clock);
  /** The last observed machine hash, by machine ID. */
  const hashes = new Map<string, string>();
  const refusals = new Map<string, Refusal>();
  /** When this process last raised each group's capacity. Launches that failed earlier belong to another request. */
  const raisedAt = new Map<string, number>();

  /**
   * Finds a cluster's existing stacks. Rejects a cluster in another region, because skep would not find it and would
   * create a duplicate.
   */
  async function find(ref: ClusterRef, signal: AbortSignal): AsyncResult<ExistingStacks> {
    const configuredRegion = await callAws('AWS', signal, options.region);
    if (!configuredRegion.ok) return configuredRegion;
    const desiredRegion = ref.spec.spec.aws?.region;
    if (desiredRegion !== configuredRegion.value)
      return refused(
        `skep is configured for region ${configuredRegion.value} (AWS_REGION), not ${desiredRegion}`,
        REGION_FIELD,
      );
    const swept = await options.sweep(signal);
    if (!swept.ok) return swept;
    // The sweep used the cluster's role, if it has one. An account without any stack has nothing to mistake for the cluster.
    const declared = ref.spec.spec.aws?.accountId;
    const actual = declared && [...swept.value.stacks.values()][0]?.id.split(':')[4];
    if (actual && declared !== actual)
      return refused(`skep's credentials are for the account ${actual}, not ${declared}`, 'spec.aws.accountId');
    const completed = await callAws('the stacks', signal, () => withProtections(ref, swept.value, signal));
    if (!completed.ok) return completed;
    const sweep = { ...completed.value, deletedTargets: options.drift?.deletedTargets(ref.cluster) ?? [] };
    const stacks = stacksOf(ref, sweep, owner);
    if (!hasCustomTemplate(ref)) return ok({ sweep, stacks });
    return callAws('the groups', signal, async () => {
      const bound = stacks.map(async ({ stack }) => ({
        stack,
        groups: isCreateFailed(stack.status) ? [] : await boundGroups(stack, boundPools(ref), signal),
      }));
      return { sweep, stacks: await Promise.all(bound) };
    });
  }

  /** A deletion switches the protection off in any case, so it needs no read. */
  async function withProtections(ref: ClusterRef, sweep: Sweep, signal: AbortSignal): Promise<Sweep> {
    const unknown = stacksOf(ref, sweep, owner).filter(({ stack }) => stack.isProtected === null);
    if (ref.isGoing || unknown.length === 0) return sweep;
    const isDeclared = ref.spec.spec.aws?.terminationProtection ?? true;
    const stacks = new Map(sweep.stacks);
    for (const { stack } of unknown) stacks.set(stack.name, await withProtection(stack, isDeclared, signal));
    return { ...sweep, stacks };
  }

  /** @param observedMachines the machines, if already observed */
  async function desiredStacks(
    ref: ClusterRef,
    { sweep, stacks }: ExistingStacks,
    observedMachines: readonly Machine[] | null,
    signal: AbortSignal,
  ): AsyncResult<DesiredStacks> {
    if (!hasCustomTemplate(ref)) {
      const image = await imageOf(ref, options.images, signal);
      if (!image.ok) return image;
      const plans = planStacks(ref, sweep, { ...options, image: image.value }, hashes);
      return ok({ plans, images: image.value.current });
    }
    const machines = observedMachines ? ok(observedMachines) : await machinesOf(ref, stacks, signal);
    if (!machines.ok) return machines;
    const [existing] = stacks;
    const values = await parameterValues(ref, existing?.stack.tags ?? {}, options, signal);
    if (!values.ok) return values;
    const hasAgent = machines.value.some(({ state }) => state !== 'unknown');
    return ok({ plans: [planCustomStack(ref, existing, { values: values.value, hasAgent }, options)], images: {} });
  }

  /** Returns the cluster's stack plans and the service role that applies them. */
  async function prepareChange(
    ref: ClusterRef,
    signal: AbortSignal,
    isHeld?: (stack: DescribedStack) => boolean,
  ): AsyncResult<DesiredStacks & { readonly role: string; readonly sweep: Sweep }> {
    const found = await find(ref, signal);
    if (!found.ok) return found;
    const { sweep } = found.value;
    const shared = sweep.stacks.get(ACCOUNT_STACK);
    if (shared?.outputs === null)
      return fail({ kind: 'unreachable', what: 'the stack role', detail: describeWait(shared) });
    const role = shared?.outputs.StackRole;
    if (!role)
      return refused(
        `the stack ${ACCOUNT_STACK} does not exist in this account and region: to create it, see docs/guides/aws-manual.md`,
      );
    const [unmanaged] = unmanagedStacksOf(ref, sweep, owner, isHeld);
    if (unmanaged) return refused(`${unmanaged.what}: ${unmanaged.why}`, 'metadata.name');
    const desired = await desiredStacks(ref, found.value, null, signal);
    return desired.ok ? ok({ ...desired.value, role, sweep }) : desired;
  }

  return {
    async observe(ref, signal) {
      const found = await find(ref, signal);
      if (!found.ok) return found;
      const { sweep, stacks } = found.value;
      const machines = await machinesOf(ref, stacks, signal);
      if (!machines.ok) return machines;
      for (const { id, hash } of machines.value) hashes.set(id, hash);
      const desired = await desiredStacks(ref, found.value, machines.value, signal);
      if (!desired.ok) return desired;
      const { images } = desired.value;
      const untaggedMachines = untaggedMachinesOf(ref, sweep);
      const isRunning = Boolean(ref.swarm) || untaggedMachines.length > 0;
      const plans = desired.value.plans.map((plan) => (isRunning ? withLostTags(plan, sweep) : plan));
      const shared = await callAws('the stacks', signal, () => {
        const { cluster, retriedAt } = ref;
        const options = { cluster, client: cloudformation, now: clock.now(), retriedAt, images, refusals };
        if (!ref.isGoing) return viewStacks(plans, { ...options, balancer: balancerOf(ref, sweep) }, signal);
        const created = plans.flatMap(({ stack, desired }) => (stack ? [{ stack, desired }] : []));
        const inReview = stacksInReview(ref, sweep, owner).map((stack) => ({ stack, desired: null }));
        return viewDeletingStacks(cloudformation, [...created, ...inReview], signal);
      });
      if (!shared.ok) return shared;
      // Count table items only after the last stack is gone. Until then the deletion is incomplete anyway.
      const isLast = ref.isGoing === true && shared.value.leftovers === 0;
      const leftoverItems = isLast ? await options.countLeftovers(ref.cluster, signal) : ok(0);
      if (!leftoverItems.ok) return leftoverItems;
      const leftovers = shared.value.leftovers + leftoverItems.value + (balancerOf(ref, sweep) ? 1 : 0);
      const unmanaged = unmanagedStacksOf(ref, sweep, owner);
      const poolsDeletion = ref.swarm ? null : poolsDeletionOf(ref, stacks);
      const controllerAgent = controllerAgentOf(ref.cluster, sweep);
      const zones = [
        ...new Set(stacks.flatMap(({ groups }) => groups.flatMap(({ group }) => group.zones ?? []))),
      ].sort();
      const resources = await observeResources({ ref, sweep, plans, machines: machines.value }, options, signal);
      const cloudFormationStacks = details.observe(ref, sweep, plans, resources.ports);
      return ok({
        machines: machines.value,
        shared: { ...shared.value, leftovers },
        unmanaged,
        ...(untaggedMachines.length > 0 && { untaggedMachines }),
        ...(poolsDeletion && { poolsDeletion }),
        ...(controllerAgent && { controllerAgent }),
        ...(zones.length > 0 && { zones }),
        ...resources,
        ...(cloudFormationStacks.length > 0 && { cloudFormationStacks }),
      });
    },

    describeStack: details.describe,

    async ensure(ref, { confirmed = [], heldStacks = [] }, signal) {
      const prepared = await prepareChange(ref, signal, ({ name }) => heldStacks.includes(name));
      if (!prepared.ok) return prepared;
      const { role, plans } = prepared.value;
      const correctOptions = {
        cloudformation,
        autoscaling,
        templates,
        clock,
        role,
        term: termOf(ref),
        confirmed,
        refusals,
      };
      const corrections = plans
        .map((plan) => (heldStacks.includes(plan.name) ? withoutUpdate(plan) : plan))
        .filter(({ differences }) => differences.length > 0)
        .map(async (plan) => {
          const result = await correctStack(plan, ref, correctOptions, signal);
          return plan.desired ? redactResult(result, secretsOf(plan.desired)) : result;
        });
      return firstFailed(await Promise.all(corrections));
    },

    async followPorts(ref, { ports }, signal) {
      const prepared = await prepareChange(ref, signal, isUntagged);
      return prepared.ok ? balancer.follow(ref, ports, prepared.value, signal) : prepared;
    },

    async preview(ref, signal) {
      const prepared = await prepareChange(ref, signal);
      if (!prepared.ok) return prepared;
      const { role, plans } = prepared.value;
      return previewStacks(plans, { client: cloudformation, templates, clock, role }, signal);
    },

    /**
     * Changes only the group. With a custom template, the parameter retains the declared count while the group's
     * capacity temporarily differs.
     */
    async resize(ref, { pool, count }, signal) {
      const found = await find(ref, signal);
      if (!found.ok) return found;
      const poolGroup = found.value.stacks.flatMap(({ groups }) => groups).find((candidate) => candidate.pool === pool);
      if (!poolGroup) return refused(`pool ${pool} has no Auto Scaling group yet`);
      const { group } = poolGroup;
      if (group.desired < capacityFor(group, count)) raisedAt.set(group.name, clock.now());
      const since = raisedAt.get(group.name) ?? clock.now() - MAX_LAUNCH_FAILURE_AGE_MS;
      return growGroup(autoscaling, group, { machines: count, limits: poolLimitsOf(ref.spec, pool), since }, signal);
    },

    async removeMachine(ref, machine, signal) {
      const found = await find(ref, signal);
      if (!found.ok) return found;
      const groups = found.value.stacks.flatMap((clusterStack) => clusterStack.groups.map(({ group }) => group));
      // A custom template may set a minimum size, which would block deleting the cluster.
      const allowed = ref.isGoing ? await clearMinSize(autoscaling, groups, signal) : ok(undefined);
      if (!allowed.ok) return allowed;
      return removeInstance(options, groups, { ref, machine, hasHook: !hasCustomTemplate(ref) }, signal);
    },

    async destroy(ref, signal) {
      const found = await find(ref, signal);
      if (!found.ok) return found;
      const { sweep, stacks } = found.value;
      const cleared = await options.deleteLeftovers({ cluster: ref.cluster, term: termOf(ref) }, signal);
      if (!cleared.ok) return cleared;
      // The load balancer uses the base stack's network, so delete it first.
      if (balancerOf(ref, sweep)) return balancer.close(ref, sweep, signal);
      const pools = stacks.filter(({ stack }) => isPoolStack(stack.name));
      const deletable = (pools.length > 0 ? pools : stacks).filter(
        ({ stack }) => actionForStatus(stack.status) !== 'wait',
      );
      const inReview = stacksInReview(ref, sweep, owner).map((stack) => removeStack(cloudformation, stack, signal));
      const removals = deletable.map(async ({ stack, groups }) => {
        for (const { group } of groups.filter(({ bound }) => bound === null)) {
          const empty = await emptyGroup(options, ref, group, signal);
          if (!empty.ok) return empty;
          if (!empty.value) return ok(undefined);
        }
        return removeStack(cloudformation, stack, signal);
      });
      return firstFailed(await Promise.all([...inReview, ...removals]));
    },

    async isInService(ref, machine, signal) {
      const found = await find(ref, signal);
      if (!found.ok) return found;
      const instances = found.value.stacks.flatMap(({ groups }) => groups.flatMap(({ group }) => group.instances));
      return ok(instances.some(({ id, isInService, isStandby }) => id === machine && isInService && !isStandby));
    },

    startMachine: async (_, machine) => refused(`Auto Scaling cannot start ${machine}`),
    mayStop: async () => refused(NO_SWARM_BACKUP),
    stopMachine: async (_, machine, setsAside) =>
      refused(
        setsAside
          ? `the node's certificate expired, and skep cannot access the disk of ${machine}: for the commands to run there, see docs/guides/recovery.md#recover-from-expired-certificates`
          : `${machine}: instances in an Auto Scaling group are replaced, not stopped`,
      ),
    readSwarmState: async () => refused(NO_DISK),
    writeSwarmState: async () => refused(NO_DISK),
    unlockManager: async () =>
      refused(
        `${NO_DISK}, and cannot unlock the manager's keys there: the swarm recovers only when enough managers return to restore quorum`,
      ),
    loadImage: async () => refused('images are not copied into EC2 instances'),
  };
}

const NO_DISK = "skep cannot read an instance's disk";

const NO_SWARM_BACKUP =
  'swarm backups are not supported on AWS, because instances in an Auto Scaling group are replaced, not stopped: keep your stacks in files, and back up service data with spec.backups';

const firstFailed = (results: readonly Result<void, Problem>[]): Result<void, Problem> =>
  results.find((result) => !result.ok) ?? ok(undefined);
