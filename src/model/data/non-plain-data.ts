import type { StackDeclaration } from '../cluster-spec/stacks-schema.ts';
import { type DeclaredStack, type ObservedStack, STACK_LABEL } from '../stack.ts';
import type { SwarmView } from '../swarm/swarm-view.ts';
import type { StorageFacts } from './storage.ts';
import { isBind, normalizeSource } from './volumes.ts';

/**
 * Applies each `plainFiles: {KEY: false}` of a stack's entry to its declared and live services. That answer is not a
 * label, because a label would change the translation of entries that already have it. Pure.
 */

type Entry = Pick<StackDeclaration, 'name' | 'plainFiles'>;

const nonPlainKeysOf = ({ plainFiles = {} }: Entry): readonly string[] =>
  Object.keys(plainFiles).filter((key) => plainFiles[key] === false);

/**
 * @param declared for a live service: its version in the files. Only they have the key of a volume with its own `name`,
 *   so such a volume is also recognized by its mount path.
 */
export function withNonPlainData<T extends StorageFacts>(service: T, entry: Entry, declared?: StorageFacts): T {
  const keys = nonPlainKeysOf(entry);
  if (keys.length === 0) return service;
  const { nonPlainData: known = [], mountTargets: declaredTargets = {} } = declared ?? {};
  const names = keys.flatMap((key) => (isBind(key) ? normalizeSource(key) : [`${entry.name}_${key}`, key]));
  const nonPlainData = Object.entries(service.mountTargets ?? {}).flatMap(([source, target]) => {
    const isKnown = known.some((other) => other === source || declaredTargets[other] === target);
    const isNamed = names.includes(normalizeSource(source)) || keys.includes(service.volumeKeys?.[source] ?? '');
    return isKnown || isNamed ? normalizeSource(source) : [];
  });
  return nonPlainData.length > 0 ? { ...service, nonPlainData } : service;
}

export function filesWithNonPlainData<T extends Pick<DeclaredStack, 'services'>>(files: T, entry: Entry): T {
  const services = files.services.map((service) =>
    service.storage ? { ...service, storage: withNonPlainData(service.storage, entry) } : service,
  );
  return { ...files, services };
}

/** The same for a cluster. Returns its arguments as they are if no entry has such an answer. */
export function clusterWithNonPlainData(
  swarm: SwarmView | null,
  observed: readonly ObservedStack[],
  entries: readonly Entry[] = [],
): { readonly swarm: SwarmView | null; readonly stacks: readonly ObservedStack[] } {
  const answered = new Map(entries.filter((one) => nonPlainKeysOf(one).length > 0).map((one) => [one.name, one]));
  if (answered.size === 0) return { swarm, stacks: observed };
  const stacks = observed.map((stack): ObservedStack => {
    const entry = answered.get(stack.name);
    if (!entry) return stack;
    const { desired, rollback } = stack;
    return {
      ...stack,
      ...(desired?.ok && { desired: { ...desired, value: filesWithNonPlainData(desired.value, entry) } }),
      ...(rollback?.files && { rollback: { ...rollback, files: filesWithNonPlainData(rollback.files, entry) } }),
    };
  });
  const declared = stacks.flatMap(({ desired }) => (desired?.ok ? desired.value.services : []));
  const services = (swarm?.services ?? []).map((service) => {
    const entry = answered.get(service.labels[STACK_LABEL] ?? '');
    return entry
      ? withNonPlainData(service, entry, declared.find(({ name }) => name === service.name)?.storage)
      : service;
  });
  return { swarm: swarm && { ...swarm, services }, stacks };
}
