import { type Item, ownProperty, type Value } from './value.ts';

/** A document path within an item: map keys and list indexes. */
export type AttributePath = readonly (string | number)[];

const stepInto = ({ M, L }: Value, step: string | number): Value | undefined =>
  typeof step === 'number' ? L?.[step] : M && ownProperty(M, step);

export const valueAt = (item: Item, path: AttributePath): Value | undefined =>
  path.reduce<Value | undefined>((value, step) => value && stepInto(value, step), { M: item });

/** Projects an item onto the given paths, preserving its structure. Lists are compacted. */
export const project = (item: Item, paths: readonly AttributePath[]): Item => pick({ M: item }, paths)?.M ?? {};

function pick(value: Value, paths: readonly AttributePath[]): Value | undefined {
  if (paths.some((path) => path.length === 0)) return value;
  const steps = [...new Set(paths.flatMap(([step]) => step ?? []))].sort((a, b) => Number(a) - Number(b));
  const entries = steps.flatMap((step): (readonly [string, Value])[] => {
    const child = stepInto(value, step);
    const rest = paths.filter(([first]) => first === step).map((path) => path.slice(1));
    const picked = child && pick(child, rest);
    return picked ? [[String(step), picked]] : [];
  });
  if (entries.length === 0) return undefined;
  return value.L ? { L: entries.map(([, picked]) => picked) } : { M: Object.fromEntries(entries) };
}

/** Whether two paths overlap, or conflict by treating the same attribute as both a list and a map. */
export const hasConflictingPaths = (paths: readonly AttributePath[]): boolean =>
  paths.some((path, index) =>
    paths.slice(index + 1).some((other) => {
      const divergence = path.findIndex((step, depth) => step !== other[depth]);
      return divergence < 0 || typeof path[divergence] !== typeof other[divergence];
    }),
  );
