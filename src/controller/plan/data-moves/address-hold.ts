import { SKEP } from '../../../model/commands.ts';
import { addressDigestOf } from '../../../model/data/move.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import { nodeNamed } from '../data/users.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import { isJob } from '../drains/placement.ts';
import type { LeavingNode } from '../leaving-nodes.ts';
import { isLeaving, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { isOutdatedNode } from './advice.ts';

/**
 * Holds the drain of a rollout's last source until an operator confirms that clients use another address. Until then,
 * both nodes serve the published ports. Nobody needs to act where skep forwards the ports itself.
 */
export function withAddressHold(leaving: LeavingNode, situation: LiveSituation): LeavingNode {
  const { record, desired, swarm, nodes } = situation;
  const { node } = leaving;
  const move = record.rollout?.moves?.findLast(({ from, why }) => from === node.member?.hostname && why === undefined);
  // Any other node that is down may only be rebooting. Self-healing replaces it if it does not return.
  const isStopped = node.member?.state === 'down' && node.machine.state === 'stopped';
  // A demoted manager is removed even if a revert has made it up to date.
  const isReplaced = isOutdatedNode(node, situation) || node.stage === 'demoted';
  if (!move || isLeaving(node) || isStopped || !isReplaced) return leaving;
  if (traitsOf(desired.spec).usesLocalEngine || desired.spec.spec.aws?.balancer) return leaving;
  const change = addressDigestOf(move);
  // Clients may have returned to the node since the confirmation of an earlier move.
  const isConfirmed = record.intents.some(
    (intent) => intent.kind === 'confirm-change' && intent.change === change && intent.at >= move.at,
  );
  const hasPorts = swarm.services.some(({ ports = [], hostPorts }) => ports.length + hostPorts.length > 0);
  // The data may have moved on, or have been restored elsewhere.
  const pins = swarm.services.flatMap((service) =>
    !isJob(service) && service.localData.some((name) => move.volumes.includes(name))
      ? (nodeNamed(pinnedNodeFromConstraints(service) ?? '', situation) ?? [])
      : [],
  );
  const destination = pins[0] ?? nodeNamed(move.to, situation);
  // Another machine spec turns the destination into a source, but no client knows its address yet.
  const hasOtherSource = nodes.some(
    (other) =>
      other.machine.id !== destination?.machine.id &&
      other.pool?.rollout.moveData &&
      isOutdatedNode(other, situation) &&
      hasGuardedData(other, situation),
  );
  // A change of the spec restarts the rollout, and may have outdated that source after this hold was reported.
  const isLast = !hasOtherSource || move.at < (record.rollout?.startedAt ?? 0);
  if (isConfirmed || !hasPorts || !isLast || hasGuardedData(node, situation)) return leaving;
  const common = { reason: 'ReplacementHeld', what: `remove ${node.machine.id}` } as const;
  const why = `its data has moved, but clients may still use its address ${addressOf(node)}`;
  if (destination?.machine.leaving) {
    const step = `keep that address until the data has left ${destination.machine.id}, which is being terminated. This hold then prints the new address`;
    return { ...leaving, hold: { ...common, why, ...clearedBy(step) } };
  }
  const newAddress = destination ? addressOf(destination) : 'another node';
  const hold: Hold = {
    ...common,
    why: `${why} instead of ${newAddress}`,
    ...clearedBy(
      commandStep(
        `point your DNS records or your static IP address to ${newAddress}, wait until cached records have expired, and run `,
        SKEP.confirm(record.cluster, change),
      ),
    ),
    change,
    ask: 'confirm-change',
  };
  return { ...leaving, hold };
}

const addressOf = ({ machine }: Node): string => machine.publicAddress ?? machine.address ?? machine.id;
