import { composeKeyOf } from '../../../model/compose-key.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { FileReference, LiveNetwork, LiveSwarm, MountSpec } from './live-swarm.ts';

/** An entry of a compose file. Undefined fields are omitted. */
export type ComposeEntry = Readonly<Record<string, unknown>>;

/**
 * Collects the top-level sections of a compose file as services reference their entries. Each method returns the key
 * that the service must use.
 */
export interface Declarations {
  network(target: string): { readonly key: string; readonly hasAliases: boolean };
  volume(mount: MountSpec): string;
  secret(reference: FileReference): string;
  config(reference: FileReference): string;
  /** All entries referenced so far. */
  all(): Readonly<
    Record<'networks' | 'volumes' | 'secrets' | 'configs', Readonly<Record<string, ComposeEntry | null>>>
  >;
}

/** False for the predefined networks of every engine, which do not support service aliases. */
export const isUserDefined = (network: string): boolean => !['host', 'bridge', 'none', 'nat'].includes(network);

export function createDeclarations(stack: string, { networks, configs }: LiveSwarm): Declarations {
  const sections = {
    networks: createSection(),
    volumes: createSection(),
    secrets: createSection(),
    configs: createSection(),
  };
  const externalDefinition = (name: string, key: string): ComposeEntry => ({
    external: true,
    name: name === key ? undefined : name,
  });

  /** Prefers the target file name as the key, since that is often the key in the original compose file. */
  const addFile = (section: Section, name: string, path = ''): string =>
    section.add(name, /^[\w.-]+$/.test(path) ? path : composeKeyOf(name, stack).replace(DIGEST_SUFFIX, ''), (key) =>
      externalDefinition(name, key),
    );

  return {
    network(target) {
      const network = networks.find(({ Id, Name }) => Id === target || Name === target);
      const name = network?.Name ?? target;
      const belongsToStack = network?.Labels?.[STACK_LABEL] === stack;
      const key = belongsToStack
        ? sections.networks.add(name, composeKeyOf(name, stack), (networkKey) =>
            networkDefinition(stack, networkKey, network),
          )
        : sections.networks.add(name, name, (networkKey) => externalDefinition(name, networkKey));
      return { key, hasAliases: isUserDefined(name) };
    },
    volume({ Source = '', VolumeOptions: { Labels, DriverConfig } = {} }) {
      const belongsToStack = Labels?.[STACK_LABEL] === stack;
      return sections.volumes.add(JSON.stringify([Source, Labels, DriverConfig]), composeKeyOf(Source, stack), (key) =>
        belongsToStack
          ? {
              name: Source === `${stack}_${key}` ? undefined : Source,
              driver: DriverConfig?.Name || undefined,
              driver_opts: nonEmpty(DriverConfig?.Options),
              labels: nonEmpty(withoutStackLabel(Labels)),
            }
          : externalDefinition(Source, key),
      );
    },
    secret: ({ SecretName = '', File }) => addFile(sections.secrets, SecretName, File?.Name),
    config: ({ ConfigName, ConfigID, File }) =>
      addFile(sections.configs, ConfigName ?? configs.find(({ ID }) => ID === ConfigID)?.Spec.Name ?? '', File?.Name),
    all: () => ({
      networks: sections.networks.all(),
      volumes: sections.volumes.all(),
      secrets: sections.secrets.all(),
      configs: sections.configs.all(),
    }),
  };
}

/** The suffix that skep appends to the names of configs and secrets created from files. */
const DIGEST_SUFFIX = /-[0-9a-f]{10}$/;

type Section = ReturnType<typeof createSection>;

/** A top-level section, which gives each entry a unique key. */
function createSection() {
  const keys = new Map<string, string>();
  const entries = new Map<string, ComposeEntry | null>();
  return {
    /** @param identity equal for all references to the same resource */
    add(identity: string, preferredKey: string, describe: (key: string) => ComposeEntry): string {
      const existingKey = keys.get(identity);
      if (existingKey !== undefined) return existingKey;
      const stem = preferredKey.replace(/[^\w.-]+/g, '-');
      let key = stem;
      for (let count = 2; entries.has(key); count += 1) key = `${stem}-${count}`;
      keys.set(identity, key);
      const fields = omitUndefined(describe(key));
      entries.set(key, Object.keys(fields).length > 0 ? fields : null);
      return key;
    },
    all: (): Readonly<Record<string, ComposeEntry | null>> =>
      Object.fromEntries([...entries].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}

/** The definition from which the stack would create the network if it did not exist. */
function networkDefinition(
  stack: string,
  key: string,
  { Name, Driver, Internal, Attachable, Options, Labels, IPAM }: LiveNetwork,
): ComposeEntry {
  const options = Object.entries(Options ?? {}).filter(([name]) => !name.endsWith('.vxlanid_list'));
  const subnets = (IPAM?.Config ?? []).flatMap(({ Subnet }) =>
    Subnet && !isAutoAllocated(Subnet) ? { subnet: Subnet } : [],
  );
  return {
    name: Name === `${stack}_${key}` ? undefined : Name,
    driver: Driver === 'overlay' ? undefined : Driver,
    driver_opts: nonEmpty(Object.fromEntries(options)),
    internal: Internal || undefined,
    attachable: Attachable || undefined,
    labels: nonEmpty(withoutStackLabel(Labels)),
    ipam: subnets.length > 0 ? { config: subnets } : undefined,
  };
}

/**
 * Guesses whether Docker allocated the subnet: it allocates from the start of 10.0.0.0/8 and does not record that it
 * did. Only user-chosen subnets belong in the file, since the others may be in use in another swarm.
 */
const isAutoAllocated = (subnet: string): boolean => /^10\.0\.\d+\.0\/24$/.test(subnet);

export const withoutStackLabel = (
  labels: Readonly<Record<string, string>> | null | undefined,
): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(labels ?? {}).filter(([name]) => name !== STACK_LABEL));

/** Returns undefined for an empty value. */
export const nonEmpty = <T extends object>(value: T | null | undefined): T | undefined =>
  value && Object.keys(value).length > 0 ? value : undefined;

/** Drops undefined fields. */
export const omitUndefined = (fields: ComposeEntry): ComposeEntry =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
