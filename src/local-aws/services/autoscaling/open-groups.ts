import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import type { AwsCaller, AwsService } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import type { Strictness } from '../../strict.ts';
import type { ResourceHandlers } from '../../template/handler.ts';
import type { StackResource } from '../../template/stack.ts';
import type { ResourceLookup } from '../ec2/instance-spec.ts';
import type { Machines, PowerAndDisks } from '../ec2/instances.ts';
import { REDISCOVERY_TIMEOUT_MS } from '../ec2/restart-after-reboot.ts';
import { ec2 } from '../ec2/service.ts';
import type { Signals } from '../ec2/signals.ts';
import type { GroupRecord } from './group.ts';
import { groupHandlers } from './handlers.ts';
import { createGroupReconciler, type GroupReconciler } from './reconciler.ts';
import { autoScaling } from './service.ts';

interface GroupsOptions {
  readonly strict?: Pick<Strictness, 'deregistrationMs'>;
  readonly store: Store;
  readonly clock: Clock;
  readonly instances: Machines & PowerAndDisks;
  awaitSignals: Signals['wait'];
  findIn(caller: AwsCaller): ResourceLookup;
  /** The resources of all stacks. */
  resourcesIn(caller: AwsCaller): readonly StackResource[];
  /** Reports unexpected errors. */
  report(error: unknown): void;
}

export interface Groups {
  readonly handlers: ResourceHandlers;
  readonly services: { readonly autoscaling: AwsService; readonly ec2: AwsService };
  /**
   * The in-service instances that groups register with a load balancer. `balancer` is a target group ARN or a classic
   * load balancer name.
   */
  membersOf(caller: AwsCaller, balancer: string): readonly Target[];
  /** Whether a running instance of any group was launched with this security group. */
  isInUse(caller: AwsCaller, securityGroup: string): boolean;
  /**
   * Observes all instances now, and resolves once no operation is in progress. Otherwise they are observed every few
   * seconds.
   */
  observe(): Promise<void>;
  /**
   * Waits for the restart of instances that stopped with the host, and aborts all other work. That work resumes when
   * the groups are reopened.
   */
  close(): Promise<void>;
}

interface Target {
  readonly id: string;
  readonly address: string;
}

const KIND = 'group';
const OBSERVE_INTERVAL_MS = 3_000;

/** Emulates Auto Scaling on one host. Groups are reconciled until this is closed. */
export function openGroups(options: GroupsOptions): Groups {
  const { store, clock, instances, awaitSignals, findIn, report } = options;
  const reconcilers = new Map<string, GroupReconciler>();
  const lingerMs = (options.strict?.deregistrationMs ?? 0) / 2;
  const abortController = new AbortController();

  function reconcilerOf({ account, region }: AwsCaller): GroupReconciler {
    const owner = { account, region };
    const key = `${account} ${region}`;
    const reconciler =
      reconcilers.get(key) ??
      createGroupReconciler({
        instances,
        clock,
        report,
        collection: store.collection<GroupRecord>(KIND, owner),
        context: { owner, find: findIn(owner) },
      });
    reconcilers.set(key, reconciler);
    return reconciler;
  }

  let lastObservation: Promise<unknown> = Promise.resolve();
  /** Observations are serialized, because one could see an instance as stopped while another is restarting it. */
  const observeAll = (): Promise<unknown> => {
    lastObservation = lastObservation.then(() =>
      Promise.all([...reconcilers.values()].map((reconciler) => reconciler.observe())),
    );
    return lastObservation;
  };

  async function runLoop(): Promise<void> {
    for (const owner of store.owners(KIND)) reconcilerOf(owner);
    while (!abortController.signal.aborted) {
      await observeAll();
      await clock.sleep(OBSERVE_INTERVAL_MS, abortController.signal).catch(() => {});
    }
  }

  const loop = runLoop();
  /** The first observation restarts instances that stopped with the host. */
  const rediscovery = lastObservation.then(() =>
    Promise.all([...reconcilers.values()].map((reconciler) => reconciler.currentOperationsDone())),
  );
  return {
    handlers: groupHandlers({ clock, reconcilerOf, awaitSignals }),
    services: {
      autoscaling: autoScaling(reconcilerOf, clock, options.strict?.deregistrationMs),
      ec2: ec2({ ...options, reconcilerOf }),
    },
    membersOf: (caller, balancer) =>
      reconcilerOf(caller)
        .list()
        .filter(({ balancers }) => [...balancers.targetGroups, ...balancers.classic].includes(balancer))
        .flatMap(({ members }) => members.filter(({ isRunning }) => isRunning))
        // A Network Load Balancer keeps opening connections to a target for a while after its deregistration.
        .filter(({ state, deregisteredAt = 0 }) => state === 'InService' || clock.now() < deregisteredAt - lingerMs)
        .map(({ id, address }) => ({ id, address })),
    isInUse: (caller, securityGroup) =>
      reconcilerOf(caller)
        .list()
        .some(({ launches, members }) =>
          launches.some(
            ({ key, properties }) =>
              members.some(({ launch, state, isRunning }) => launch === key && isRunning && state === 'InService') &&
              JSON.stringify(properties).includes(`"${securityGroup}"`),
          ),
        ),
    async observe() {
      await observeAll();
      await Promise.all([...reconcilers.values()].map((reconciler) => reconciler.idle()));
    },
    async close() {
      await withTimeout(clock, REDISCOVERY_TIMEOUT_MS, abortController.signal, () => rediscovery).catch(() => {});
      abortController.abort();
      await Promise.all([...reconcilers.values()].map((reconciler) => reconciler.close()));
      await loop;
    },
  };
}
