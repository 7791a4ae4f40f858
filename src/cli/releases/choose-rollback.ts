import { badInput, CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { limitedTo, refusalOf } from '../../model/rollback-risks.ts';
import type { RollbackTarget } from '../../model/status/rollback-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { isFailing, type StackStatus } from '../../report/releases.ts';
import { describeRisks, shortIdOf } from '../../report/rollback-preview.ts';

/** Resolves the arguments of `skep rollback` against the status. */

/** Shorter prefixes of a commit are too likely to be typing errors. */
const MIN_PREFIX_LENGTH = 4;

export function chooseStack(
  cluster: string,
  stacks: readonly StackStatus[],
  name: string | undefined,
  isCandidate: (stack: StackStatus) => boolean = isFailing,
): StackStatus {
  const named = stacks.filter((stack) =>
    name === undefined ? stacks.length === 1 || isCandidate(stack) : stack.name === name,
  );
  const [stack, ...others] = named;
  if (stack && others.length === 0) return stack;
  const known = printable(stacks.map((each) => each.name).join(', '));
  if (known === '') throw badInput(`${cluster} has no stacks`);
  throw badInput(
    name === undefined
      ? `specify one of the stacks of ${cluster}: ${known}`
      : `${cluster} has no stack ${name} (stacks: ${known})`,
  );
}

/**
 * Undefined if the controller is too old to report targets.
 * @param to a prefix of a commit, or of the ID of a deployment
 */
export function chooseTarget(
  { name, rollback, rollbackTargets }: StackStatus,
  to?: string,
  history: ClusterStatus['deployments'] = [],
): RollbackTarget | undefined {
  const targets = rollbackTargets ?? [];
  if (to === undefined) return targets.find(({ id }) => id === (rollback?.to ?? id));
  // Files that were deployed before their commit have that commit only in the history.
  const commitsOf = (id: string) =>
    history.flatMap(({ stack, hash, commit }) => (stack === name && hash === id ? [commit] : []));
  const matches = (text: string | null | undefined) => to.length >= MIN_PREFIX_LENGTH && text?.startsWith(to);
  const named = targets.filter(({ id, commit }) => matches(id) || matches(commit));
  const [target, ...others] = named.length > 0 ? named : targets.filter(({ id }) => commitsOf(id).some(matches));
  if (target && others.length === 0) return target;
  const known = targets.map((each) => `${shortIdOf(each)}${each.commit ? ` (commit ${each.commit.slice(0, 8)})` : ''}`);
  const problem = target ? 'matches several healthy deployments' : 'is not a retained healthy deployment';
  throw badInput(printable(`--to ${to} ${problem} of ${name}. Newest first, they are: ${known.join(', ')}`));
}

/** Returns the Docker names. A service may also be named as in the compose files. */
export function chooseServices(
  { name: stack, rollback }: StackStatus,
  target: RollbackTarget,
  names: readonly string[],
) {
  const known = [...new Set([...target.steps.map(({ service }) => service), ...(rollback?.services ?? [])])];
  return names.map((name) => {
    const service = [name, `${stack}_${name}`].find((candidate) => known.includes(candidate));
    if (service) return service;
    const choices = known.length > 0 ? `It would change: ${known.join(', ')}` : 'It would change no service';
    throw badInput(printable(`A rollback of ${stack} would not change ${name}. ${choices}`));
  });
}

/** Throws if the rollback would start a database on the files of another major version, or needs a lost image. */
export function assertNotRefused(cluster: string, stack: StackStatus, target: RollbackTarget): void {
  const refusal = refusalOf(target);
  if (!refusal) return;
  const to = stack.rollbackTargets?.[0]?.id === target.id ? undefined : shortIdOf(target);
  const command = SKEP.rollback(cluster, stack.name, { to, services: refusal.others });
  const others = [
    ...describeRisks(limitedTo(target, refusal.others)),
    `To roll back only the other services: ${command}`,
  ];
  const lines = [`${stack.name} was not rolled back: ${refusal.why}`, ...(refusal.others.length > 0 ? others : [])];
  throw new CliError(lines.map(printable).join('\n'));
}
