import type { Clock } from '../base/clock.ts';
import { mapLimit } from '../base/concurrency.ts';
import type { Failpoint } from '../base/failpoint.ts';
import { ok, type Result } from '../base/result.ts';
import { DEFAULT_RESTIC_IMAGE } from '../model/cluster-spec/backups-schema.ts';
import { needsRepository } from '../model/data/data-work.ts';
import type { MachineId } from '../model/ids.ts';
import type { Problem } from '../model/problem.ts';
import { isSimulated } from '../model/provider-traits.ts';
import type { Step } from '../model/step.ts';
import type { Provider } from '../providers/provider.ts';
import type { ClusterRef } from '../providers/refs.ts';
import type { BackupListings } from './backup-listings.ts';
import type { BackupStores } from './backup-stores.ts';
import { checkExit } from './check-exit.ts';
import type { StackDeployer } from './stacks/stacks.ts';

/** Maximum number of concurrent steps. A local engine gains nothing from more (two cores: five starts in 1.1 s). */
const PARALLEL_STEPS = 16;

export interface StepResult {
  readonly step: Step;
  readonly result: Result<void, Problem>;
  readonly durationMs: number;
}

/**
 * Time for the swarm to process a drain before skep removes the node. Without it, the node's tasks are rescheduled only
 * after their restart delay.
 */
const DRAIN_PROPAGATION_MS = 200;

export interface Effects {
  readonly ref: ClusterRef;
  readonly provider: Provider;
  /** The manager that receives swarm requests. Null if there is no swarm yet. */
  readonly via: MachineId | null;
  readonly stacks: StackDeployer | undefined;
  readonly stores: BackupStores | undefined;
  readonly listings?: BackupListings | undefined;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
  /** Whether this controller still holds the lease. Checked immediately before each side effect. */
  readonly mayStart: () => boolean;
  /** Called when a step starts, for logging. */
  readonly onStart: (step: Step) => void;
}

/**
 * Runs the steps of a batch concurrently and returns the results of those that started. Makes no decisions, and starts
 * no step without the lease.
 */
export async function execute(
  batch: readonly Step[],
  effects: Effects,
  signal: AbortSignal,
): Promise<readonly StepResult[]> {
  // The simulated provider applies concurrent calls as one state change, whose cost grows with the size of the
  // simulation.
  const concurrency = isSimulated(effects.provider.kind) ? Math.max(1, batch.length) : PARALLEL_STEPS;
  const results = await mapLimit(batch, concurrency, async (step): Promise<StepResult | null> => {
    if (!effects.mayStart()) return null;
    effects.onStart(step);
    const startedAt = effects.clock.monotonic();
    effects.failpoint(`${failpointNameOf(step)}:before`);
    const result = await perform(step, effects, signal);
    effects.failpoint(`${failpointNameOf(step)}:after`);
    return { step, result, durationMs: Math.round(effects.clock.monotonic() - startedAt) };
  });
  return results.filter((result) => result !== null);
}

/** The failpoint's name. A drain has its own name, so that tests can crash skep in the middle of a drain. */
const failpointNameOf = (step: Step): string =>
  step.kind === 'set-node' && step.availability === 'drain' ? 'drain' : step.kind;

async function perform(
  step: Step,
  { ref, provider, via, stacks, stores, listings, clock }: Effects,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const { infrastructure, swarm, records } = provider;
  const manager = via ?? ('' as MachineId);
  switch (step.kind) {
    case 'write-record':
      return records.swap(ref.cluster, step.seenRevision, step.next, signal);
    case 'forget-record':
      return records.swap(ref.cluster, step.seenRevision, null, signal);
    case 'ensure-infrastructure': {
      const { forwardTo, confirmed = [], heldStacks } = step;
      return infrastructure.ensure(ref, { forwardTo, confirmed, ...(heldStacks && { heldStacks }) }, signal);
    }
    case 'follow-ports':
      if (!infrastructure.followPorts) throw new Error('this provider does not support following published ports');
      return infrastructure.followPorts(ref, { ports: step.ports, forwardTo: step.forwardTo }, signal);
    case 'destroy-infrastructure':
      return infrastructure.destroy(ref, signal);
    case 'grow-pool':
      return infrastructure.resize(ref, { pool: step.pool, count: step.count, machines: step.machines }, signal);
    case 'start-machine':
      return infrastructure.startMachine(ref, step.machine, signal);
    case 'stop-machine':
      return infrastructure.stopMachine(ref, step.machine, step.setsAside ?? false, signal);
    case 'change-instance':
      if (!infrastructure.changeInstance) throw new Error('this provider has no EC2 instances');
      return infrastructure.changeInstance(ref, step.machine, step.change, signal);
    case 'delete-disk':
      if (!infrastructure.deleteDisk) throw new Error('this provider does not keep disks');
      return infrastructure.deleteDisk(ref, step.volume, signal);
    case 'load-image':
      return infrastructure.loadImage(ref, step.machine, step.image, signal);
    case 'remove-machine':
      return infrastructure.removeMachine(ref, step.machine, signal);
    case 'remake-machine':
      if (!infrastructure.upgradeInPlace) throw new Error('this provider does not support in-place upgrades');
      return infrastructure.upgradeInPlace(ref, step.machine, signal);
    case 'restart-machine':
      if (!infrastructure.restartMachine) throw new Error('this provider does not support restarting machines');
      return infrastructure.restartMachine(ref, step.machine, step.at, signal);
    case 'repair-network':
      if (!infrastructure.repairNetwork) throw new Error('this provider does not support network repairs');
      return infrastructure.repairNetwork(ref, step.machine, step, signal);
    case 'repair-forwarding-entries':
      if (!infrastructure.repairForwardingEntries)
        throw new Error('this provider does not support repairing FDB or neighbor entries');
      return infrastructure.repairForwardingEntries(ref, step.machine, step.entries, signal);
    case 'remove-images':
      if (!infrastructure.removeImages) throw new Error('this provider does not support removing images');
      return infrastructure.removeImages(ref, step.machine, step.images, signal);
    case 'init-swarm':
      return swarm.init(ref, step.machine, step.options, signal);
    case 'force-new-cluster':
      return swarm.forceNew(ref, step.machine, step.security, signal);
    case 'set-swarm':
      return swarm.setSwarm(ref, manager, step.version, step.options, signal);
    case 'join':
      return swarm.join(ref, step.machine, step.through, signal);
    case 'leave':
      return swarm.leave(ref, step.machine, signal);
    case 'set-node':
      return swarm.setNode(
        ref,
        manager,
        { id: step.node, version: step.version },
        { availability: step.availability, labels: step.labels },
        signal,
      );
    case 'promote':
      return swarm.promote(ref, manager, { id: step.node, version: step.version }, signal);
    case 'demote':
      return swarm.demote(ref, manager, { id: step.node, version: step.version }, signal);
    case 'constrain-service': {
      const service = { id: step.service, version: step.version };
      return swarm.constrain(ref, manager, service, { node: step.node, on: step.on }, signal);
    }
    case 'place-service': {
      if (!swarm.place) throw new Error('this provider does not support moving services');
      const { service: id, version } = step;
      const exit = await checkExit(step, provider, { ...ref, manager }, clock, signal);
      if (!exit.ok) return exit;
      return swarm.place(ref, manager, { id, version }, step.to, signal);
    }
    case 'restart-service':
    case 'rebalance-service':
      return swarm.rebalance(ref, manager, { id: step.service, version: step.version }, signal);
    case 'run-job': {
      const { service: id, version, due, replicas } = step;
      return swarm.runJob(ref, manager, { id, version }, { due, replicas }, signal);
    }
    case 'check-deployment':
    case 'deploy':
    case 'clean-deployment':
    case 'save-release':
    case 'unpin-services':
    case 'renew-login':
    case 'remove-deployment':
      stacks?.start(ref, provider, step, signal);
      return ok(undefined);
    case 'begin-data-work': {
      const repositoryResult = await stores?.read(ref, signal);
      const imageOnly = { to: 'none', env: {}, image: ref.spec.spec.backups?.image ?? DEFAULT_RESTIC_IMAGE };
      const repository = repositoryResult?.ok
        ? repositoryResult.value
        : needsRepository(step.work.act)
          ? null
          : imageOnly;
      // The next observation reports why the work did not start, and a backup never blocks the cluster's other steps.
      if (repository) await provider.data?.start({ ...ref, manager }, step.machine, step.work, repository, signal);
      return ok(undefined);
    }
    case 'supply-images':
      stacks?.images.start(ref.cluster, step, { provider, clock, signal });
      return ok(undefined);
    case 'pull-images':
      stacks?.imageChecks.start(ref.cluster, provider, step.check, signal);
      return ok(undefined);
    case 'list-backups':
      if (provider.data) listings?.start(ref, step.machine, provider.data, signal);
      return ok(undefined);
    case 'prepare-data-work': {
      const repository = await stores?.read(ref, signal);
      if (repository?.ok) provider.data?.prepare?.({ ...ref, manager }, step.machine, step.work, repository.value);
      return ok(undefined);
    }
    case 'end-data-work':
      await provider.data?.stop({ ...ref, manager }, step.machine, signal);
      return ok(undefined);
    case 'remove-member': {
      const { node: id, force, drained } = step;
      if (drained) {
        const { version, labels } = drained;
        const drainResult = await swarm.setNode(
          ref,
          manager,
          { id, version },
          { availability: 'drain', labels },
          signal,
        );
        if (!drainResult.ok) return drainResult;
        await clock.sleep(DRAIN_PROPAGATION_MS, signal);
      }
      return swarm.remove(ref, manager, id, force, signal);
    }
  }
}
