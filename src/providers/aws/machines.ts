import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { Clock } from '../../base/clock.ts';
import type { Result } from '../../base/result.ts';
import { AWS_CLI } from '../../model/commands.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import type { Problem } from '../../model/problem.ts';
import type { Leaving } from '../../model/swarm/leaving.ts';
import type { ClusterRef } from '../refs.ts';
import type { GroupInstance } from './autoscaling/groups.ts';
import { createLaunchTimes } from './autoscaling/launches.ts';
import type { DescribedStack } from './cloudformation/stacks.ts';
import { callAws } from './problems.ts';
import type { ClusterStack } from './stacks/cluster-stacks.ts';
import type { AgentPoller, SeenReport } from './swarm/agent-poller.ts';
import { type BootFailure, describeBootFailure } from './table/boot.ts';
import type { Report } from './table/report.ts';

/**
 * How long an instance without a report counts as booting. Instances from the built-in templates boot in 1–3 minutes.
 */
const BOOT_GRACE_PERIOD_MS = 300_000;

const TERMINATING: Leaving = { cause: 'terminating', at: null };

interface InstanceContext {
  readonly pool: string;
  /** ms since the epoch */
  readonly createdAt: number;
  readonly now: number;
  /** The group is terminating the instance. */
  readonly isTerminating: boolean;
  /** The failure reported by the boot script, if any. */
  readonly failure: BootFailure | null;
}

/** Returns the report if it is fresh. A stale one may be from an instance that no longer exists. */
export const usableReportOf = (observed: SeenReport | null): Report | null =>
  observed?.isFresh ? observed.report : null;

/** Combines an instance with what its agent reports. */
export function viewMachine(
  { id, zone, version, isInService, isHealthy }: GroupInstance,
  stack: DescribedStack,
  observed: SeenReport | null,
  { pool, createdAt, now, isTerminating, failure }: InstanceContext,
): Machine {
  const report = observed?.report ?? null;
  const usableReport = usableReportOf(observed);
  const engine = usableReport?.engine ?? null;
  const leaving = isTerminating ? TERMINATING : (usableReport?.leaving ?? null);
  const localData = report === null ? null : report.things;
  const mayBoot = report === null && now - createdAt < BOOT_GRACE_PERIOD_MS;
  return {
    id: id as MachineId,
    pool,
    zone,
    address: report?.address ?? null,
    ...(report?.publicAddress && { publicAddress: report.publicAddress }),
    hash: hashOf(version, stack) ?? report?.hash ?? `v1:lt-${version ?? 'none'}`,
    state: !isInService || mayBoot ? 'booting' : 'running',
    neverStarted: false,
    createdAt,
    engine,
    detail: detailOf(report !== null && engine === null, failure),
    ...(leaving && { leaving }),
    ...(localData !== undefined && { localData }),
    ...(isHealthy ? {} : { unhealthy: true }),
  };
}

function detailOf(isNotReporting: boolean, failure: BootFailure | null): string | null {
  if (failure) return describeBootFailure(failure);
  return isNotReporting ? 'its agent is not reporting' : null;
}

/**
 * The stack outputs the machine hash and the matching, latest launch template version. An older version may have the
 * same hash, because CloudFormation also creates versions for changes that do not affect machines. Returns null if only
 * the agent can tell.
 */
const hashOf = (version: string | null, { outputs }: DescribedStack): string | null =>
  version !== null && version === outputs?.LaunchTemplateVersion ? (outputs.MachineHash ?? null) : null;

export interface AwsMachinesOptions {
  readonly autoscaling: AutoScalingClient;
  readonly poller: AgentPoller;
  /** Returns the reported boot failure, or null, for each of `machines`. */
  readonly bootFailures: (
    cluster: ClusterName,
    machines: readonly MachineId[],
    signal: AbortSignal,
  ) => Promise<Result<readonly (BootFailure | null)[], Problem>>;
  readonly clock: Clock;
}

/**
 * Observes the instances of a cluster's groups with their agents' reports. If an agent has not reported, checks for a
 * boot failure.
 */
export function createMachinesObserver({ autoscaling, poller, bootFailures, clock }: AwsMachinesOptions) {
  const launches = createLaunchTimes(autoscaling);

  return async (
    ref: ClusterRef,
    stacks: readonly ClusterStack[],
    signal: AbortSignal,
  ): Promise<Result<readonly Machine[], Problem>> => {
    const poolGroups = stacks.flatMap(({ stack, groups }) =>
      groups.map(({ pool, group, bound }) => {
        const instances = [...group.instances, ...group.terminating];
        return { stack, pool, group, bound, instances };
      }),
    );
    const idsOf = (entries: typeof poolGroups) =>
      entries.flatMap(({ instances }) => instances.map(({ id }) => id as MachineId));
    const ids = idsOf(poolGroups);
    const reports = await poller.reports(ref, ids, signal);
    if (!reports.ok) return reports;
    const reported = new Map(ids.map((id, i) => [id as string, reports.value[i] ?? null]));
    // Only the built-in template's boot script reports failures.
    const unreported = idsOf(poolGroups.filter(({ bound }) => bound === null)).filter((id) => !reported.get(id));
    const failures = await bootFailures(ref.cluster, unreported, signal);
    if (!failures.ok) return failures;
    const failed = new Map(unreported.map((id, i) => [id as string, failures.value[i] ?? null]));
    return callAws('the groups', signal, async () => {
      const machines: Machine[] = [];
      for (const { stack, pool, group, bound, instances } of poolGroups) {
        // A terminating instance without an agent is left to the custom template's hooks.
        const visible = instances.filter(
          (instance) => !bound || group.instances.includes(instance) || reported.get(instance.id),
        );
        const createdAt = await launches.of({ ...group, instances: visible }, clock.now(), signal);
        for (const instance of visible) {
          const report = reported.get(instance.id) ?? null;
          const isTerminating = group.terminating.includes(instance);
          const times = { createdAt: createdAt(instance.id), now: clock.now() };
          const failure = failed.get(instance.id) ?? null;
          const context = { pool, ...times, isTerminating, failure };
          const machine = viewMachine(instance, stack, report, context);
          // skep cannot know a custom template's launch settings, so its machines are never outdated. They may have no
          // agent, so a missing report is not a failure.
          const overrides = bound && { hash: bound.machineHash, ...(report === null && { state: 'unknown' as const }) };
          const standby = instance.isStandby && { standby: { release: AWS_CLI.exitStandby(group.name, instance.id) } };
          // A custom template may lack the hook that holds a terminating instance during its drain.
          const isRegistered = !bound && !isTerminating && !instance.isStandby && group.targetGroups.length > 0;
          const balancer = !bound && instance.isDeregistering ? 'deregistering' : isRegistered && 'registered';
          machines.push({ ...machine, ...overrides, ...standby, ...(balancer && { balancer }) });
        }
      }
      return machines.sort((a, b) => (a.id < b.id ? -1 : 1));
    });
  };
}
