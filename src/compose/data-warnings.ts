import { type DataUser, declaredUserOf, isServerOn } from '../model/data/data-users.ts';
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
  const keyOf = ({ name }: DataUser): string => name.slice(stack.length + 1);
  const isVolatile = ({ name }: DataUser): boolean =>
    services.some((service) => service.name === name && service.storage?.volatileDirectory !== undefined);
  const warnings = users.flatMap((user, i) =>
    problemsOf(user, isVolatile(user), users.slice(0, i), keyOf).map((message) => ({ key: keyOf(user), message })),
  );
  return warnings.map(
    ({ key, message }) => `${locate(['services', key, 'volumes'], 'volumes')}: service ${key}: ${message}`,
  );
}

function problemsOf(
  user: DataUser,
  isVolatile: boolean,
  earlier: readonly DataUser[],
  keyOf: (user: DataUser) => string,
): readonly string[] {
  const { database, replicas, isOnePerNode, writes, remote } = user;
  const { source, path } = database?.location ?? {};
  const isApart = (other: DataUser): boolean =>
    new Set([user, other].map(pinnedNodeFromConstraints).filter(Boolean)).size > 1;
  const problems: string[] = [];
  if (isVolatile)
    problems.push(
      'its image keeps the data in a directory that is on none of its volumes, so each new task starts empty; correct the target of the mount',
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
