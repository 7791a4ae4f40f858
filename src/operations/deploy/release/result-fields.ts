import type { StackDeclaration } from '../../../model/cluster-spec/stacks-schema.ts';

/** The fields of an entry that are the result of a run, and no choice. With `released: true`, only the release has them. */
const RESULT_FIELDS = ['built', 'imageVolumes', 'imageChecks', 'privateFiles'] as const;

type Fields = Partial<StackDeclaration>;

const select = (entry: Fields, isResult: boolean): Fields =>
  Object.fromEntries(
    Object.entries(entry).filter(([field]) => RESULT_FIELDS.some((one) => one === field) === isResult),
  );

export const withoutResults = <T extends Fields>(entry: T): T => select(entry, false) as T;

/** `entry` with the results that `other` has, and none of its own. */
export const withResultsOf = <T extends Fields>(entry: T, other: Fields): T => ({
  ...withoutResults(entry),
  ...select(other, true),
});
