import { SKEP } from '../../../model/commands.ts';
import { servicesInMove } from '../../../model/data/move.ts';
import { reasonUnmovable } from '../../../model/data/unmovable.ts';
import { type Advice, commandStep, prefixed, safestFirst } from '../../../model/diagnosis.ts';
import { isOutdated } from '../../../model/machine-hash.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { reachableNode } from '../backups/data-nodes.ts';
import { nodeNamed } from '../data/users.ts';
import { acceptsTasks, isJob } from '../drains/placement.ts';
import { hostnameOfService, type Movable, servicesSharingVolumes, volatileReasonAmong } from '../moves/may-move.ts';
import { checkMove } from '../moves/start-move.ts';
import { holdLabelOf, isAvailable, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { attemptsOf } from './attempts.ts';
import { dataToMoveOn, judgeNode, leftoversOn } from './judge.ts';

/** How an operator gets the data off a node that is held for it, in an order that works. */

/** The largest `managers.count`. */
const MAX_MANAGERS = 7;
/** A hold lists no more commands than this. The others follow once these have run. */
const MAX_LISTED_MOVES = 5;

export const isOutdatedNode = ({ machine, pool }: Node, { record }: LiveSituation): boolean =>
  pool !== null && isOutdated(machine, pool, record);

const backupsAdvice = ({ desired, record }: LiveSituation): Advice =>
  !desired.spec.spec.backups &&
  commandStep('first set up backups, through which the data moves: ', SKEP.firstBackup(record.cluster, 'REPOSITORY'));

/**
 * The steps that take the data to another node: backups, then `rollout.moveData` if that would work, and the move by
 * hand. Empty if skep knows no better step than a manual copy.
 * @param held the machines that are held for their data, and so are about to leave
 */
export function moveAdvice(node: Node, held: readonly string[], situation: LiveSituation): readonly Advice[] {
  const leftovers = leftoversOn(node, situation).filter(({ steps }) => steps.some(Boolean));
  // The volumes of one restore share their steps.
  const steps = new Map(
    safestFirst(...leftovers.slice(0, MAX_LISTED_MOVES).flatMap((one) => one.steps)).map((step) => [step.text, step]),
  );
  const explained = leftovers.map(({ obstacle }) => obstacle);
  const emptied = [...lostDestinationAdvice(node, situation), ...unusedMoveAdvice(node, situation)];
  return [...steps.values(), ...(emptied.length > 0 ? emptied : adviceToMove(node, held, explained, situation))];
}

/** The step for a node that has only the files of moves, if the destination of one of those has failed. */
function lostDestinationAdvice(node: Node, situation: LiveSituation): readonly Advice[] {
  const { copies, swarm, record } = situation;
  const moved = copies.filter(({ disk, mark }) => mark === 'emptied' && disk?.node === node.member?.hostname);
  const service = swarm.services.find((user) => {
    const pin =
      !isJob(user) && moved.some(({ source }) => user.localData.includes(source)) && hostnameOfService(user, swarm);
    return pin && reachableNode(pin, situation) === null;
  });
  if (!service || dataToMoveOn(node, situation).length > 0) return [];
  return [
    commandStep(
      `this node stays until ${service.name} has its data again. See `,
      SKEP.explain(record.cluster, service.name),
    ),
  ];
}

/** The steps for a node that has only the files of moves, if no service is left to verify one of those. */
function unusedMoveAdvice(node: Node, situation: LiveSituation): readonly Advice[] {
  const { copies, swarm, record } = situation;
  const unused = copies.flatMap(({ source, disk, mark }) =>
    mark === 'emptied' &&
    disk?.node === node.member?.hostname &&
    !swarm.services.some(({ localData }) => localData.includes(source))
      ? source
      : [],
  );
  if (unused.length === 0 || dataToMoveOn(node, situation).length > 0) return [];
  return [
    `deploy the service of ${unused.join(', ')} again, so that skep can verify its move`,
    commandStep(
      'or check whether you still need the files that the move left here: ',
      SKEP.listReplaced(record.cluster),
    ),
  ];
}

/** @param explained the obstacles that have steps of their own */
function adviceToMove(
  node: Node,
  held: readonly string[],
  explained: readonly string[],
  situation: LiveSituation,
): readonly Advice[] {
  const { desired, record } = situation;
  const { pool, machine } = node;
  const { steps, needsBackups, hasMoves } = manualMoveAdvice(node, held, situation);
  const backups = needsBackups ? safestFirst(backupsAdvice(situation)) : [];
  if (!pool || machine.leaving || !isOutdatedNode(node, situation) || usesExistingMachines(desired.spec.spec.provider))
    return [...backups, ...steps];
  const reunion = reunionAdvice(node, situation);
  if (reunion.length > 0) return [...backups, ...reunion];
  const { groups, obstacles } = judgeNode(node, situation);
  const isEligible = obstacles.length === 0;
  const isExplained = !isEligible && obstacles.every((obstacle) => explained.includes(obstacle));
  const alternative = prefixed('or ', safestFirst(...steps));
  if (pool.rollout.moveData)
    return (isEligible && backups.length > 0) || isExplained
      ? backups
      : [...backups, 'fix the reasons why the rollout cannot move the data', ...alternative];
  if (!isEligible) return isExplained && groups.length === 0 ? [] : [...backups, ...steps];
  const hasOwnSetting =
    desired.spec.spec.workers.find(({ name }) => name === pool.name)?.rollout?.moveData !== undefined;
  const optIn = commandStep(
    'let the rollout move the data, which stops each service briefly (first upgrade every pipeline and clone to skep 0.12 or later): ',
    SKEP.update(record.cluster, `spec.${hasOwnSetting ? `workers.${pool.name}.` : ''}rollout.moveData`, true),
  );
  return [...backups, optIn, ...(hasMoves ? alternative : [])];
}

/**
 * The moves back for a node whose data had moved in part when the machine spec changed again. Both nodes are then
 * outdated, and a third one would exceed the pool's surge. The rollout starts over once one of them is empty.
 */
function reunionAdvice(node: Node, situation: LiveSituation): readonly Advice[] {
  const { record, swarm, nodes } = situation;
  const { pool, member } = node;
  const move = attemptsOf(record.rollout).findLast(
    ({ from, to, why }) => why === undefined && [from, to].includes(member?.hostname ?? ''),
  );
  if (!move || !pool || nodes.filter((other) => other.pool === pool).length <= pool.count) return [];
  const [source, destination] = [move.from, move.to].map((hostname) => nodeNamed(hostname, situation));
  if (!source || !destination || source.stage === 'demoted') return [];
  if (![source, destination].every((one) => isOutdatedNode(one, situation) && dataToMoveOn(one, situation).length > 0))
    return [];
  const moved = swarm.services.filter((service) => hostnameOfService(service, swarm) === move.to);
  return findDestinations(moved, [source], destination, situation)
    .moves.slice(0, MAX_LISTED_MOVES)
    .map(({ service, to }, i) =>
      commandStep(
        i === 0
          ? `${move.to} is now outdated too, so move its data back, and the rollout continues with a new node: `
          : `also move the data of ${service}: `,
        SKEP.move(record.cluster, service, to),
      ),
    );
}

/** `skep move` is offered only with a node that can take the service, and that stays, or at least outlasts this one. */
function manualMoveAdvice(
  node: Node,
  held: readonly string[],
  situation: LiveSituation,
): { readonly steps: readonly Advice[]; readonly needsBackups?: true; readonly hasMoves?: boolean } {
  const { swarm, record, nodes } = situation;
  const items = dataToMoveOn(node, situation);
  if (items.length === 0) return { steps: [] };
  const movable = swarm.services.filter(
    (service) =>
      items.some(({ name }) => service.localData.includes(name)) &&
      hostnameOfService(service, swarm) === node.member?.hostname &&
      (reasonUnmovable(service, service) ?? volatileReasonAmong([service])) === null,
  );
  const stays = (other: Node): boolean => !held.includes(other.machine.id) && !isOutdatedNode(other, situation);
  const candidates = nodes
    .filter((other) => isAvailable(other) && other.pool && other.member && acceptsTasks(other.member))
    .filter((other) => !other.machine.leaving && (stays(other) || node.machine.leaving))
    .sort((a, b) => Number(stays(b)) - Number(stays(a)) || Number(b.pool === node.pool) - Number(a.pool === node.pool));
  if (movable.length === 0)
    return {
      steps: candidates.length > 0 ? [] : [newNodeAdvice(node, held, situation), 'then copy the data to that node'],
    };
  const { moves, problem } = findDestinations(movable, candidates, node, situation);
  const moving = movable
    .flatMap((service) => servicesSharingVolumes(service, swarm))
    .flatMap(({ localData }) => localData);
  const hasOtherData = items.some(({ name }) => !moving.includes(name));
  const steps = [
    ...moves
      // No rollout moves the data of a user's server, so the operator plans the downtime of all its moves.
      .slice(0, usesExistingMachines(situation.desired.spec.spec.provider) ? undefined : MAX_LISTED_MOVES)
      .map(({ service, to }, i) =>
        commandStep(
          i === 0 ? 'move the data: ' : `also move the data of ${service}: `,
          SKEP.move(record.cluster, service, to),
        ),
      ),
    ...(moves.length > 0
      ? []
      : [
          problem === null
            ? newNodeAdvice(node, held, situation)
            : `provide a node that can take the data (${problem})`,
          'then move the data with the command that this hold prints',
        ]),
    hasOtherData && 'also copy the other data to another node',
  ];
  return { steps, needsBackups: true, hasMoves: moves.length > 0 };
}

/** One move for each group of services that a candidate can take, and the first reason why a node of the source's pool cannot. */
function findDestinations(
  services: readonly ServiceView[],
  candidates: readonly Node[],
  source: Node,
  situation: LiveSituation,
) {
  const moves: Movable[] = [];
  let problem: string | null = null;
  for (const { name } of services)
    for (const { member, pool } of candidates) {
      if (moves.some((move) => servicesInMove(move).includes(name))) break;
      const checked = checkMove(name, member?.hostname ?? '', situation);
      if (checked.ok) moves.push(checked.value);
      else if (pool === source.pool) problem ??= checked.problem;
    }
  return { moves, problem };
}

function newNodeAdvice(node: Node, held: readonly string[], situation: LiveSituation): Advice {
  const { desired, record, nodes } = situation;
  const { pool } = node;
  if (!pool || pool.range || usesExistingMachines(desired.spec.spec.provider) || !isOutdatedNode(node, situation))
    return 'add a node for the data';
  const others = nodes.filter((other) => other.pool === pool && !held.includes(other.machine.id));
  if (pool.availability === 'active' && others.some((other) => holdLabelOf(other.member) === null))
    return `wait until ${pool.name} has an up-to-date node that accepts tasks`;
  const present = Math.max(pool.count, nodes.filter((other) => other.pool === pool).length);
  // The number of managers must be odd.
  const count = pool.role === 'manager' ? present + 1 + (present % 2) : present + 1;
  if (pool.role === 'manager' && count > MAX_MANAGERS) return 'add a worker for the data';
  const field = pool.role === 'manager' ? 'spec.managers.count' : `spec.workers.${pool.name}.count`;
  return commandStep(
    'add an up-to-date node, and lower the count again afterwards: ',
    SKEP.update(record.cluster, field, count),
  );
}
