import type { Clock } from '../../base/clock.ts';
import { createHints } from '../../base/hints.ts';
import { ok } from '../../base/result.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { Provider } from '../provider.ts';
import type { ClusterRef } from '../refs.ts';
import { createHostConditionMonitor } from '../remote/maintenance/host-conditions.ts';
import { createNetworks } from '../remote/maintenance/networks.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import { instanceOf, sshTargetForInstance } from './dial-manager.ts';
import { createNodeEngines } from './node-engines.ts';
import type { SshAccess } from './ssh-access.ts';

interface NetworkProbesOptions {
  readonly access: Pick<SshAccess, 'loginOf'>;
  readonly tunnels: Tunnels;
  readonly reach: Provider['reach'];
  readonly clock: Clock;
}

interface ProbedInfrastructure {
  readonly infrastructure: Infrastructure;
  readonly probeNetworks: NonNullable<Provider['probeNetworks']>;
  close(): void;
}

/**
 * Adds host checks, network probes and repairs over SSH, as on existing servers. Only for clusters with their own controller instance:
 * another controller may have no route to the nodes, or one through which it should not keep sessions open.
 */
export function withNetworkProbes(
  infrastructure: Infrastructure,
  { access, tunnels, reach, clock }: NetworkProbesOptions,
): ProbedInfrastructure {
  const closing = new AbortController();
  const hints = createHints<ClusterName>();
  const engines = createNodeEngines(reach, clock);
  /** The last observation of each cluster that is probed. */
  const observed = new Map<ClusterName, { readonly ref: ClusterRef; readonly machines: readonly Machine[] }>();
  const networks = createNetworks({
    tunnels,
    hints,
    clock,
    closing: closing.signal,
    engineOf: engines.engineOf,
    async targetOf(cluster, id) {
      const { ref, machines = [] } = observed.get(cluster) ?? {};
      const instance = instanceOf(id, machines.find((machine) => machine.id === id)?.address ?? null);
      if (!ref || !instance) throw new Error(`${id} has not reported its address`);
      const login = await access.loginOf(ref, closing.signal);
      if (!login.ok) throw new Error(describeProblem(login.problem));
      return sshTargetForInstance(login.value, instance);
    },
  });

  const conditions = createHostConditionMonitor(tunnels, hints, clock, closing.signal);
  async function withHostConditions(
    ref: ClusterRef,
    machines: readonly Machine[],
    signal: AbortSignal,
  ): Promise<readonly Machine[]> {
    // Only a controller runs the checks, so a command need not fetch the SSH key.
    const isChecked = hints.hasSubscribers() && !ref.isGoing && machines.some(({ engine }) => engine !== null);
    const login = isChecked ? await access.loginOf(ref, signal) : null;
    return machines.map((machine) => {
      const instance = machine.engine && instanceOf(machine.id, machine.address);
      if (!login?.ok || !instance) return machine;
      const target = sshTargetForInstance(login.value, instance);
      const signs = conditions.of(ref.cluster, target, 0);
      const skippedChecks = conditions.skipped(ref.cluster, target);
      return { ...machine, ...(signs.length > 0 && { signs }), ...(skippedChecks.length > 0 && { skippedChecks }) };
    });
  }

  return {
    infrastructure: {
      ...infrastructure,
      repairForwardingEntries: networks.repairForwardingEntries,
      repairNetwork: networks.repairNetwork,
      async observe(ref, signal) {
        const view = await infrastructure.observe(ref, signal);
        if (!view.ok || !runsOnInstance(ref.spec)) return view;
        const machines = await withHostConditions(ref, view.value.machines, signal);
        observed.set(ref.cluster, { ref, machines });
        const isWatched = ref.spec.spec.care?.network !== 'Off' && !ref.isGoing;
        if (!isWatched) networks.stop(ref.cluster);
        const network = isWatched ? networks.of(ref.cluster, machines, ref.lastNetwork) : undefined;
        return ok({ ...view.value, machines, ...(network && { network }) });
      },
      hints(onHint, signal) {
        hints.subscribe(onHint, signal);
        infrastructure.hints(onHint, signal);
      },
    },
    async probeNetworks(cluster, machines, signal) {
      if (!observed.has(cluster)) return null;
      // A first login through the tunnel takes longer than an engine call may.
      await Promise.all(machines.flatMap(({ id, engine }) => (engine ? engines.login(cluster, id, signal) : [])));
      // The self-test reports why SSH fails.
      return networks.examine(cluster, machines, signal).catch(() => null);
    },
    close() {
      closing.abort(new Error('closed'));
      engines.close();
    },
  };
}
