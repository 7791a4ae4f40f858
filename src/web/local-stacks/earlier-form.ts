import { findStackByUuid, uuidOf } from '../../local-aws/client/find-stack.ts';
import type { ApiStack, RegionClient } from '../../local-aws/client/region.ts';
import { parameterValuesOf, shownParametersOf } from '../../local-aws/client/stack-details.ts';
import type { LaunchState } from './launch-form.tsx';
import { decodeLaunchOptions } from './launch-options.ts';
import { templatePath } from './layout.tsx';
import { inputNameOf, refill } from './parameter-fields.ts';
import { isOvertaken } from './review.ts';

/** The path of a form that has the values of one of the stack's change sets. The values stay out of the URL. */
export const refilledFormPath = (file: string, stack: ApiStack, change: string, isLaunch: boolean): string =>
  `${isLaunch ? `${templatePath(file, null)}?` : `${templatePath(file, stack)}&`}${new URLSearchParams({ from: uuidOf(stack.StackId), change })}`;

/** Fills in what was submitted for a change set, except for secrets. Null if the change set is gone, or is not this form's. */
export async function withEarlierValues(
  state: LaunchState,
  { from = '', change }: Readonly<Record<string, string>>,
  region: RegionClient,
): Promise<LaunchState | null> {
  const stack = await findStackByUuid(from, region);
  if (!stack) return null;
  const { Summaries } = await region.call('ListChangeSets', { StackName: stack.StackId });
  const summary = Summaries.find(({ ChangeSetName }) => ChangeSetName === change);
  const { file, keepOnFailure, enteredSecrets } = decodeLaunchOptions(summary?.Description);
  if (!summary || file !== state.template.file) return null;
  const changeSet = await region
    .call('DescribeChangeSet', { ChangeSetName: summary.ChangeSetId })
    .catch((error: unknown) => (isOvertaken(error) ? null : Promise.reject(error)));
  if (!changeSet) return null;
  const [values, shown] = [parameterValuesOf(changeSet), shownParametersOf(changeSet)];
  const fields = state.fields.map((field) => {
    if (enteredSecrets.split(', ').includes(field.name)) return { ...field, value: '', wasCleared: true };
    const value = values.get(field.name);
    if (field.isSecret || value === undefined || shown.get(field.name) === null) return field;
    return refill(field, new URLSearchParams({ [inputNameOf(field)]: value }));
  });
  // A failed stack keeps its name until it is deleted.
  return {
    ...state,
    fields,
    keepOnFailure,
    ...(stack.StackStatus === 'REVIEW_IN_PROGRESS' && { name: stack.StackName }),
  };
}

/** The change set that was executed last, which is the only executed one that a stack retains. `file` is empty unless these pages created it. */
export async function lastChangeOf({ StackId }: ApiStack, { call }: RegionClient) {
  const { Summaries } = await call('ListChangeSets', { StackName: StackId });
  const executed = Summaries.find(({ ExecutionStatus }) => ExecutionStatus.startsWith('EXECUTE_'));
  return { name: executed?.ChangeSetName ?? '', file: decodeLaunchOptions(executed?.Description).file };
}
