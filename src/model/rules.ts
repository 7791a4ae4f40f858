/**
 * The safety (S) and liveness (L) invariants that hold under any failure (safety.md 6). The fault search and `skep
 * simulate` check every run against them. safety.md lists the exceptions.
 */
export const RULES = {
  S1: 'A manager is promoted, demoted or removed only as the quorum allows.',
  S2: 'One change of managers at a time. A manager leaves raft before its machine goes, and nothing of it stays there.',
  S3: 'A cluster never gets a second swarm.',
  S4: 'A node that works is removed only after its drain, or after `drainTimeout` under `onDrainTimeout: Force`.',
  S5: 'skep makes no more nodes of a pool unavailable than its rollout allows. Nodes that are down already count.',
  S6: 'Nothing is taken away after a look that failed, saw only a part, or belongs to an earlier pass.',
  S7: 'Healing removes no node while more nodes of its pool look bad than `maxUnhealthy` allows.',
  S8: 'What belongs to others, and a node that carries `skep.hold`, is never changed.',
  S9: 'A cluster is deleted only as its `deletionPolicy` allows.',
  S10: 'An earlier holder of the lease changes nothing after a later one has begun.',
  S11: 'No secret appears in a status, an event, a plan or an error.',
  S12: 'No failure is repeated without a pause, and every wait says what for and until when.',
  S13: 'A machine with protected local data is never destroyed.',
  S14: 'A newer skep replaces no machine while the spec is the same.',
  S15: 'A cluster is never deleted unless its document was removed, whatever else hides the document.',
  S16: 'No protected data is lost, whatever wrote it and wherever its task is now.',
  S17: 'A drain ends no task of a healthy service for good, and taking one back ends none.',
  S18: 'The engine of a manager is stopped only while the others are a majority without it, and none of them is being changed.',
  S19: 'skep changes a server that it did not make only after the server was given to it: adopted, or declared while it was unused.',
  S20: 'Nothing is deleted from the disk of a server that skep did not make, except images that no service needs, where the document allows it.',
  S21: 'A service of a stack is deployed again only when its files, the swarm or a person give a reason, and no job runs twice.',
  S22: 'A swarm that lives is never given up, also when an operator agrees to that.',
  S23: "No older version of a stack's files is deployed over a newer one. A commit that goes back makes a new version.",
  S24: 'No server of your own is drained for an upgrade while a task would leave its protected data there.',
  S25: 'skep restarts a server only while it is drained, once for each reason, and while no other that it restarted is away, unless an operator goes on without that one.',
  S26: 'No new version of a stack starts a service away from its data, unless a person agreed to that.',
  S27: 'A service with a home is deployed nowhere else, unless a person agreed to that.',
  S28: 'The last whole backup of a service is never removed, and none while the newest is not whole.',
  S29: 'A service that skep moves with its data misses nothing that it wrote before.',
  S30: 'skep restarts a service for its network only after three looks, and once an hour.',
  S31: 'No node is drained or removed for its network.',
  S32: 'A cluster is reported as healthy only while its nodes, stacks and services match the spec.',
  S33: 'No snapshot of another swarm is removed, and none that is younger than 48 hours.',
  S34: 'No service is created on an empty volume while the repository has its data, unless a person agreed to that.',
  L1: 'When faults stop, a cluster becomes as declared, or rests in a hold that says what ends it.',
  L2: 'A crash at any moment loses nothing, leaves nothing over and makes nothing twice.',
  L3: 'A changed spec goes before whatever is under way.',
  L4: 'When faults stop, a stack is as its files say, or says why not.',
  L5: 'A command that skep advises is taken, or its refusal says what to do instead.',
  L6: 'When faults stop, each service is reached from each node, or the status says from where not.',
} as const;

export type Rule = keyof typeof RULES;

export const isRule = (name: string): name is Rule => Object.hasOwn(RULES, name);
