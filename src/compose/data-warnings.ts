import { composeKeyOf } from '../model/compose-key.ts';
import { type DataUser, declaredUserOf, isServerOn } from '../model/data/data-users.ts';
import { volatileDataOf } from '../model/data/volatile-data.ts';
import { isTemplate } from '../model/data/volumes.ts';
import { pinnedNodeFromConstraints } from '../model/policy/pinned-node.ts';
import type { DeclaredStack } from '../model/stack.ts';
import { LABEL } from '../model/swarm/labels.ts';

/** What the files alone show to be dangerous for data. The controller's gate also compares them with the record. Pure. */

/** Each warning starts with its file, line and column. */
export function dataWarnings(
  stack: string,
  { services }: DeclaredStack,
  locate: (path: readonly string[], word: string) => string,
): readonly string[] {
  const users = services.map((service) => declaredUserOf(stack, service)).filter(({ isDiscarded }) => !isDiscarded);
  const keyOf = ({ name }: DataUser): string => composeKeyOf(name, stack);
  function volatileOf({ name }: DataUser): string | undefined {
    const storage = services.find((service) => service.name === name)?.storage;
    return storage && volatileDataOf(storage);
  }
  function pinProblemsOf({ name, hasHome, replicas }: DataUser): readonly string[] {
    const limit = services.find((service) => service.name === name)?.storage?.maxReplicasPerNode ?? 0;
    if (!hasHome || limit === 0 || limit >= replicas) return [];
    return [
      `all its replicas are pinned to the node with its data, so only ${limit} of ${replicas} can start; remove max_replicas_per_node, or keep its files on shared storage`,
    ];
  }
  const warnings = users.flatMap((user, i) =>
    [...problemsOf(user, volatileOf(user), users.slice(0, i), keyOf), ...pinProblemsOf(user)].map((message) => ({
      key: keyOf(user),
      message,
    })),
  );
  return warnings.map(
    ({ key, message }) => `${locate(['services', key, 'volumes'], 'volumes')}: service ${key}: ${message}`,
  );
}

function problemsOf(
  user: DataUser,
  volatile: string | undefined,
  earlier: readonly DataUser[],
  keyOf: (user: DataUser) => string,
): readonly string[] {
  const { database, replicas, isOnePerNode, writes, remote } = user;
  const { source, path } = database?.location ?? {};
  const isApart = (other: DataUser): boolean =>
    new Set([user, other].map(pinnedNodeFromConstraints).filter(Boolean)).size > 1;
  const problems: string[] = [];
  if (volatile)
    problems.push(
      `its image keeps the data in ${volatile}, which is on none of its volumes, so each new task starts empty, also after a crash or reboot; mount a named volume there`,
    );
  if (source !== undefined && !isTemplate(source)) {
    if (replicas > 1 && (!isOnePerNode || remote.includes(source)))
      problems.push(
        'several replicas would run on one data directory, so skep holds the deployment; set deploy.replicas to 1',
      );
    const rival = earlier.find(
      (other) => isServerOn(other, source) && other.database?.location?.path === path && !isApart(other),
    );
    if (rival && replicas > 0 && rival.replicas > 0)
      problems.push(
        `it has the data directory of ${keyOf(rival)}, so skep holds the deployment; if one of them is no server, add ${LABEL.database}: client to its deploy.labels`,
      );
  }
  const sharer = earlier.find(
    (other) =>
      (user.hasHome || other.hasHome) &&
      isApart(other) &&
      writes.some((volume) => !remote.includes(volume) && !isTemplate(volume) && other.sources.includes(volume)),
  );
  if (sharer)
    problems.push(
      `it shares a volume with ${keyOf(sharer)}, but their constraints name different nodes, so each gets its own copy`,
    );
  return problems;
}
