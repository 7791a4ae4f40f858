import { isSameJson } from '../../model/same-json.ts';
import { resourcesIn } from './evaluate.ts';
import { ownProperty } from './json.ts';
import type { PreviewedChange } from './preview-changes.ts';
import type { Stack } from './stack.ts';
import { typeOf } from './types.ts';

export interface PossibleChange extends PreviewedChange {
  /** The properties whose new values are known only during the update. */
  readonly dynamic?: readonly string[];
}

export const mayReplace = ({ type, dynamic = [] }: PossibleChange): boolean =>
  dynamic.some((name) => typeOf(type)?.createOnly.includes(name));

/**
 * Adds the changes that a preview cannot predict. An updated nested stack or custom resource may return other values,
 * which then update or replace the resources that use them.
 */
export function withPossibleChanges(stack: Stack, predicted: readonly PreviewedChange[]): readonly PossibleChange[] {
  const changes = new Map<string, PossibleChange>();
  const changeOf = (name: string): PossibleChange | undefined =>
    changes.get(name) ?? predicted.find((change) => change.name === name);
  const mayReturnOtherValues = (change: PossibleChange | undefined): boolean =>
    change?.act === 'update' && (typeOf(change.type)?.attributes({}) === null || mayReplace(change));

  for (const { name, type, properties } of stack.desired?.resources ?? []) {
    const before = stack.resources.findLast((resource) => resource.name === name);
    if (!before) continue;
    const change = changeOf(name) ?? { name, type, act: 'update', before, after: before.definition };
    if (change.act !== 'update') continue;
    const previous = stack.before?.resources.find((resource) => resource.name === name)?.properties;
    const dynamic = Object.keys({ ...previous, ...properties }).filter((key) => {
      const value = ownProperty(properties, key);
      const sources = [...resourcesIn(value ?? '')].map((source) => changeOf(source.name));
      const hasNewInput =
        !isSameJson(value, ownProperty(previous ?? {}, key)) || sources.some((source) => source?.act === 'replace');
      return sources.some(mayReturnOtherValues) || (change.isGuess && hasNewInput);
    });
    if (dynamic.length > 0) changes.set(name, { ...change, dynamic });
  }
  return [...predicted.filter(({ name }) => !changes.has(name)), ...changes.values()];
}
