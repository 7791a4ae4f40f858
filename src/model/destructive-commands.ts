/**
 * The commands of `commands.ts` that can delete data or discard writes, wherever they are suggested. `commandStep`
 * marks them, so a step is never safe merely because its author forgot to say otherwise. What `skep confirm` loses
 * depends on the hold, which therefore marks its own step.
 */
const DESTRUCTIVE_COMMANDS: readonly RegExp[] = [
  // With only a cluster, it restores the services that have no data.
  /\bskep restore \S+ \S/,
  /\bskep (rm|crash|cloudformation down) /,
  /\bskep replaced .* --remove\b/,
  /\bskep secrets .* --purge\b/,
  /\bskep confirm .* --as-is /,
  /\bskep recover .* --(from|start-over)\b/,
  /\bskep retry .* --deleted-machines\b/,
  / --label-add skep\.data=discard /,
  /(?<!skep )\bdocker (swarm leave|volume rm|rm)\b/,
  /\bmv \S+\/swarm /,
  /\baws \S+ (delete-stack|delete-auto-scaling-group|terminate-instance)/,
];

export const canLoseData = (command: string): boolean => DESTRUCTIVE_COMMANDS.some((pattern) => pattern.test(command));

/** Offers a command in a message that has no next steps, such as a result or a refusal, and marks it there. */
export const offerCommand = (goal: string, command: string): string =>
  `${goal}${canLoseData(command) ? ' (can lose data)' : ''}, run ${command}`;
