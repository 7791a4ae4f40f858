import { SKEP } from '../../../model/commands.ts';
import { localSourcesOf, without } from '../../../model/data/sources.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { isOnSomeNode } from '../backups/awaiting.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { confirmation } from '../confirmation.ts';
import { matchesMountName } from '../drains/local-data.ts';
import { locateServiceData } from './data-locations.ts';
import type { StackSituation } from './verdict.ts';

/** Data that a deployment would leave behind, because the new compose files exclude its nodes or rename its volume. */
interface StrandedData {
  readonly because: string;
  /** A digest of the data, its nodes and the version of the files. */
  readonly change: string;
  /** False if an operator has confirmed it. */
  readonly isHeld: boolean;
}

/**
 * Returns null if no service would start without its data.
 * @param names the services being deployed
 * @param confirmedChange the previously confirmed change, persisted because a confirmation is consumed on use
 */
export function dataStrandedBy(
  stack: StackSituation,
  names: readonly string[],
  confirmedChange: string | undefined,
): StrandedData | null {
  const { observed, desired, liveServices, situation } = stack;
  const stranded = desired.services.flatMap(({ name, data }) => {
    if (!data || !names.includes(name)) return [];
    const service = liveServices.find((candidate) => candidate.name === name);
    const { isUsed, locations } = locateServiceData(data, service, situation);
    const excludedLocations = locations.filter(({ isAllowed }) => !isAllowed);
    const destination = pinnedNodeFromConstraints(data);
    const isStranded = isUsed || excludedLocations.length === locations.length;
    return isStranded
      ? excludedLocations.map((location) => ({ ...location, name, goal: destination, displaced: service?.displaced }))
      : [];
  });
  if (stranded.length === 0) return volumesReplacedBy(stack, names, confirmedChange);
  const descriptions = stranded.map(
    ({ name, sources, hostname }) => `${name} without ${sources.join(', ')} of ${hostname}`,
  );
  const { change, isConfirmed } = confirmation(
    situation,
    [`deploy ${observed.name} ${desired.hash}`, ...descriptions].join(' '),
  );
  const confirmCommand = SKEP.confirm('NAME', change);
  const isHeld = !isConfirmed && confirmedChange !== change;
  // The volume left behind may be an empty copy, so do not advise staying on that node.
  const displacements = stranded.flatMap(({ name, displaced }) =>
    displaced ? describeDisplacement(name, displaced) : [],
  );
  if (displacements.length > 0) {
    const because = `${displacements.join('; ')}; the files would start ${descriptions.join(', and ')}; run ${confirmCommand} to deploy them: no volume is deleted`;
    return { because, change, isHeld };
  }
  const keepAdvice = [...new Set(stranded.map(({ name, hostname }) => `${name} run on ${hostname}`))].join(' and ');
  // A move requires a backup repository.
  const moveAdvice = situation.desired.spec.spec.backups
    ? stranded.flatMap(({ name, goal }) => (goal ? `, or move the data: ${SKEP.move('NAME', name, goal)}` : []))
    : [];
  const because = `its files would start ${descriptions.join(', and ')}; to keep the data, let ${keepAdvice}${moveAdvice.join('')}; ${confirmCommand} deploys the stack without the data, which stays in place`;
  return { because, change, isHeld };
}

/**
 * Volumes of pinned or backed-up services that the files exchange for a volume or directory that no node is known to have,
 * or that they take away from a database.
 */
function volumesReplacedBy(
  { observed, desired, liveServices, situation }: StackSituation,
  names: readonly string[],
  confirmedChange: string | undefined,
): StrandedData | null {
  const { backups } = situation.desired.spec.spec;
  if (backups?.restoreBeforeStart === false) return null;
  // A disposable volume is reported as free.
  const hasData = (volume: string): boolean =>
    situation.nodes.some(({ machine }) =>
      machine.things?.some(({ kind, name }) => kind === 'volume' && matchesMountName(name, volume)),
    );
  const descriptions = desired.services.flatMap(({ name, data, isVolatile }) => {
    const service = liveServices.find((candidate) => candidate.name === name);
    if (!(data || isVolatile) || !service || !names.includes(name)) return [];
    if (!(backups && (data?.isBackedUp || isVolatile)) && pinOf(service) === null) return [];
    const [current, declared] = [localSourcesOf(service), data?.sources ?? []];
    const dropped = without(current, declared).filter((source) =>
      source.startsWith('/') ? service.databaseData?.includes(source) : hasData(source),
    );
    const added = without(declared, current);
    if (added.length === 0)
      return dropped.some((source) => service.databaseData?.includes(source))
        ? `${name} without ${dropped.join(', ')}`
        : [];
    const empty = added.filter((source) => !isOnSomeNode(source, situation));
    return dropped.length > 0 && empty.length > 0
      ? `${name} on ${empty.join(', ')} instead of ${dropped.join(', ')}`
      : [];
  });
  if (descriptions.length === 0) return null;
  const { change, isConfirmed } = confirmation(
    situation,
    [`deploy ${observed.name} ${desired.hash}`, ...descriptions].join(' '),
  );
  const because = `its files would start ${descriptions.join(', and ')}, and Docker does not copy the data; to keep the data, mount what the service has now; ${SKEP.confirm('NAME', change)} deploys the stack without the data, which stays in place`;
  return { because, change, isHeld: !isConfirmed && confirmedChange !== change };
}
