import { z } from 'zod';
import { isNewerMinor } from '../../base/versions.ts';
import { flag, optional, type Stored } from '../stored.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { dataDiskOf } from './data-disks.ts';
import { userOf } from './data-users.ts';
import {
  type DataRecord,
  type Disk,
  isBind,
  isCurrent,
  isTemplate,
  nodesOfCopies,
  unpackCopies,
  type VolumeCopy,
} from './volumes.ts';

/** The fields in which skep 0.7 recorded where data is, by service. They are imported, and written for as long as it may lead. */

/** The named volumes of each service, and the host names of the nodes on which it ran with them. */
export const legacyVolumesSchema = z.record(
  z.string(),
  z.object({ volumes: z.array(z.string()), nodes: z.array(z.string()) }),
);

/** See `DataDisk`. */
export const legacyDisksSchema = z.record(
  z.string(),
  z.object({
    node: z.string(),
    nodeId: z.string(),
    engine: optional(z.string()),
    volumes: z.array(z.string()),
    missing: optional(z.object({ wasPinned: z.boolean(), hasSameEngine: flag, hasNewHostKey: flag, isAccepted: flag })),
  }),
);

interface LegacyFields {
  readonly volumes?: Stored<typeof legacyVolumesSchema>;
  readonly disks?: Stored<typeof legacyDisksSchema>;
  /** `outdated`: host name → the empty volumes that moves have left there. */
  readonly backups?: { readonly outdated?: Readonly<Record<string, readonly string[]>> };
}

/** Whether a skep that knows only the old fields may still write a record with this `writer`. */
export const needsLegacyFields = (writer: string): boolean => isNewerMinor('0.8', writer);

/**
 * The copies in a record of any version. skep 0.7 drops `data` whenever it writes, so the old fields are never newer.
 * @param services the live services. Only they tell which directories a disk has.
 */
export function recordedCopies(
  record: (LegacyFields & { readonly data?: DataRecord }) | null,
  services: readonly ServiceView[] = [],
): readonly VolumeCopy[] {
  if (record?.data) return unpackCopies(record.data);
  const { volumes = {}, disks = {}, backups: { outdated = {} } = {} } = record ?? {};
  const copies = new Map<string, VolumeCopy>();
  const add = (source: string, disk: Disk, user: string | null, facts: Partial<VolumeCopy>): void => {
    const key = `${source} ${disk.node}`;
    const known = copies.get(key);
    if (isTemplate(source) || (known && user === null)) return;
    const users = [...new Set([...((known ?? facts).users ?? []), ...(user === null ? [] : [user])])];
    copies.set(key, { ...facts, ...known, source, users, disk: known?.disk?.nodeId ? known.disk : disk });
  };
  for (const service of services) {
    const { name } = service;
    const location = volumes[name];
    const recorded = disks[name];
    // `disks` follows a task that Docker has displaced, and `volumes` does not.
    if (recorded && (recorded.missing || (location?.nodes.includes(recorded.node) ?? true))) {
      const { volumes: named, missing, ...identity } = recorded;
      const { wasPinned, isAccepted, ...evidence } = missing ?? { wasPinned: true };
      const facts: Partial<VolumeCopy> = {
        ...(wasPinned && { isPinned: true }),
        ...(missing && { mark: 'lost' }),
        ...(isAccepted && { isGivenUp: true }),
      };
      for (const source of [...named, ...userOf(service).writes.filter(isBind)])
        add(source, { ...identity, ...evidence }, name, facts);
    }
    if (recorded?.missing) continue;
    for (const node of location?.nodes ?? [])
      for (const source of location?.volumes ?? []) add(source, { node }, name, {});
  }
  // Nothing says what a removed service was, so its volumes hold no deployment.
  for (const [name, location] of Object.entries(volumes))
    for (const node of services.some((service) => service.name === name) ? [] : location.nodes)
      for (const source of location.volumes) add(source, { node }, null, { users: [name] });
  for (const [node, sources] of Object.entries(outdated))
    for (const source of sources) add(source, { node }, null, { mark: 'emptied' });
  return [...copies.values()];
}

/** The old fields for these copies. */
export function legacyFieldsOf(
  copies: readonly VolumeCopy[],
  services: readonly ServiceView[],
): Required<Pick<LegacyFields, 'volumes' | 'disks'> & NonNullable<LegacyFields['backups']>> {
  const named = copies.filter((copy) => isCurrent(copy) && copy.disk && !isBind(copy.source));
  const volumes = [...new Set(named.flatMap(({ users }) => users))].map((name) => {
    const own = named.filter(({ users }) => users.includes(name));
    return [name, { volumes: [...new Set(own.map(({ source }) => source))], nodes: nodesOfCopies(own) }] as const;
  });
  const disks = services.flatMap((service) => {
    const view = dataDiskOf(service, copies);
    if (view?.nodeId === undefined) return [];
    const { hasSameEngine, hasNewHostKey, missing, nodeId, ...disk } = view;
    const evidence = { ...(hasSameEngine && { hasSameEngine }), ...(hasNewHostKey && { hasNewHostKey }) };
    return [[service.name, { ...disk, nodeId, ...(missing && { missing: { ...missing, ...evidence } }) }] as const];
  });
  const emptied = copies.filter(({ mark }) => mark === 'emptied');
  const outdated = nodesOfCopies(emptied).map(
    (node) => [node, emptied.filter(({ disk }) => disk?.node === node).map(({ source }) => source)] as const,
  );
  return {
    volumes: Object.fromEntries(volumes),
    disks: Object.fromEntries(disks),
    outdated: Object.fromEntries(outdated),
  };
}
