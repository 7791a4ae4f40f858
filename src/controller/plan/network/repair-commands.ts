import { FAST_PROBE_INTERVAL_MS, type TrackedFault } from '../../../model/network/watch.ts';
import { isPathFault } from '../../../model/network.ts';
import type { Step } from '../../../model/step.ts';
import { dueAt } from '../drift-correction.ts';
import { confirmedFaults } from '../network-faults.ts';
import { holdLabelOf } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';

/** Gossip drops the backends of a busy node, and restores them within a minute. skep waits twice as long. */
const BACKEND_GRACE_MS = 120_000;

const isBackendFault = ({ kind }: TrackedFault): boolean => kind === 'StaleBackend' || kind === 'MissingBackend';

/**
 * Whether skep may run the fault's repair commands. False if it has none, the last probe had no data on it, or one of
 * its nodes is labelled `skep.hold` (safety.md 5). While packets are dropped between servers, only disabled IP
 * forwarding is repaired: a wrong load balancer backend may then be Docker's correct response, and an address that is
 * in use looks left over.
 */
export function isRepairable(fault: TrackedFault, { infrastructure, swarm }: LiveSituation): boolean {
  if (!fault.repair || fault.isUnheard) return false;
  // If skep misreads the tables, the repair would remove a healthy backend, or add one to another service.
  if (fault.isUnverified && isBackendFault(fault)) return false;
  if (fault.kind !== 'ForwardingDisabled' && infrastructure.network?.faults.some(isPathFault)) return false;
  return !swarm.members.some((member) => fault.servers.includes(member.id) && holdLabelOf(member) !== null);
}

/**
 * One `repair-network` step for each reachable server with confirmed faults that skep may repair now. The record tracks
 * each repair under its `subject`, so that repeated repairs back off like other corrections.
 */
export function planRepairCommands(situation: LiveSituation): readonly { step: Step; subject: string }[] {
  const { infrastructure, nodes, record, now } = situation;
  const due = confirmedFaults(infrastructure, now).filter(
    (fault) => isRepairable(fault, situation) && (!isBackendFault(fault) || now - fault.since >= BACKEND_GRACE_MS),
  );
  return nodes.flatMap(({ machine, member }) => {
    const faults = due.filter(({ servers }) => member !== null && servers.includes(member.id));
    const subject = `network of ${machine.id}`;
    const last = record.corrections[subject];
    // Wait for the next probe to show the effect of the previous repair.
    const isDue = !last || now >= dueAt(last, now) + (last.at <= now ? FAST_PROBE_INTERVAL_MS : 0);
    if (faults.length === 0 || !isDue || member === null || machine.engine === null) return [];
    const why = faults.map(({ saw }) => saw).join('; ');
    const step: Step = {
      kind: 'repair-network',
      machine: machine.id,
      node: member.id,
      faults: faults.map(({ key }) => key),
      why,
    };
    return [{ step, subject }];
  });
}
