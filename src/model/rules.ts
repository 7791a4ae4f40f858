/**
 * The safety (S) and liveness (L) invariants that hold under any failure (safety.md 6). The fault search and `skep
 * simulate` check every run against them. safety.md lists the exceptions.
 */
export const RULES = {
  S1: 'A manager is promoted, demoted or removed only as the quorum allows.',
  S2: 'Managers change one at a time. A manager leaves raft before its machine is removed, and leaves no entry behind.',
  S3: 'A cluster never gets a second swarm.',
  S4: 'A working node is removed, rebooted or upgraded only after its tasks have stopped, global ones included, or after `drainTimeout` with `onDrainTimeout: Force`.',
  S5: 'skep never makes more nodes of a pool unavailable than its rollout allows, counting nodes that are already down.',
  S6: 'Nothing is removed based on an observation that failed, was partial, or is from an earlier reconciliation.',
  S7: 'Self-healing removes no node while more nodes of its pool are unhealthy than `maxUnhealthy` allows.',
  S8: 'Resources that skep does not own, and nodes labeled `skep.hold`, are never changed.',
  S9: 'A cluster is deleted only as its `deletionPolicy` allows.',
  S10: 'A previous lease holder changes nothing after a later holder has started.',
  S11: 'No secret appears in a status, an event, a plan or an error.',
  S12: 'No failed action is retried without a delay, and every wait reports its reason and deadline.',
  S13: 'A machine with protected local data is never destroyed.',
  S14: 'Upgrading skep replaces no machine while the spec is unchanged.',
  S15: 'A cluster is never deleted unless its spec was removed, even if something else hides the spec.',
  S16: 'No protected data is lost, regardless of what wrote it or where its task runs now.',
  S17: 'A drain stops no task of a healthy service permanently, and reverting a drain stops none.',
  S18: "A manager's engine is stopped only while the other managers have a quorum, and none of them is being changed.",
  S19: 'skep changes a server that it did not create only after the server was adopted, or was declared while unused.',
  S20: 'Nothing is deleted from the disk of a server that skep did not create, except images that no service needs, if the spec allows it.',
  S21: "A stack's service is redeployed only when its files, the swarm or an operator require it, and no job runs twice.",
  S22: 'A working swarm is never abandoned, even if an operator confirms it.',
  S23: "No older version of a stack's files is deployed over a newer one. A revert commit counts as a new version.",
  S24: 'None of your own servers is drained for an upgrade if a task would leave protected data behind.',
  S25: 'skep reboots a server only while it is drained, once per reason, and while no other server that it rebooted is down, unless an operator continues without that one.',
  S26: 'No new version of a stack starts a service on a node without its data, unless an operator confirmed that.',
  S27: 'A pinned service is deployed only to its pinned node, unless an operator confirmed otherwise.',
  S28: 'The last complete backup of a service is never removed, and no backup is removed while the newest is incomplete.',
  S29: 'A service that skep moves with its data loses nothing that it wrote before the move.',
  S30: 'skep restarts a service for a network fault only after three observations, and at most once an hour.',
  S31: 'No node is drained or removed because of a network fault.',
  S32: 'A cluster is reported as healthy only while its nodes, stacks and services match the spec.',
  S33: 'No snapshot of another swarm is removed, and none that is younger than 48 hours.',
  S34: 'No service is created on an empty volume while the repository has its data, unless an operator confirmed that.',
  S37: 'Whatever Auto Scaling reports, skep launches no more instances than the spec explains: its nodes, the surge, and one replacement for each.',
  S40: 'No pinned service starts on a server that has lost its data, unless an operator confirmed that.',
  S38: 'Without a fault, no alert is sent.',
  L1: 'When faults stop, a cluster converges to its spec, or stays in a hold that reports how to release it.',
  L2: 'A crash at any moment loses nothing, leaks nothing and creates nothing twice.',
  L3: 'A spec change takes priority over any operation in progress.',
  L4: 'When faults stop, a stack matches its files, or reports why not.',
  L5: 'A command that skep suggests is accepted, or its error says what to do instead.',
  L6: 'When faults stop, every service is reachable from every node, or the status lists the nodes that cannot reach it.',
  L7: 'A service that is down for longer than the alert delay is named in a notification, and is not reported as resolved while it is down.',
} as const;

export type Rule = keyof typeof RULES;

export const isRule = (name: string): name is Rule => Object.hasOwn(RULES, name);
