import type { DesiredService, WrittenFields } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';

/**
 * The fields whose values are shown, with their defaults. Other fields appear by name only, because plans are widely
 * shared.
 */
const FIELDS_WITH_VALUES: Readonly<Record<string, string>> = { image: 'none', replicas: '1' };
/** Maximum number of field names listed per service. The rest are counted. */
const MAX_LISTED_FIELDS = 8;
const VARIABLE = 'variable ';

/**
 * Describes what changed in a service's files since its deployment: `image web:2 → web:3, replicas 2 → 5, variable
 * LEVEL`. Null if it was deployed without the fields label, by an older skep or another tool.
 */
export function changedFields({ labels }: ServiceView, { fields }: DesiredService): string | null {
  const before = fieldsIn(labels[LABEL.fields]);
  if (before === null || fields === undefined) return null;
  const changed = [
    ...new Set([...Object.keys(FIELDS_WITH_VALUES), ...Object.keys(before), ...Object.keys(fields)]),
  ].filter((name) => before[name] !== fields[name]);
  // Only externally supplied values can have changed.
  if (changed.length === 0) return 'values from env or env_file';
  const variables = changed.flatMap((name) => (name.startsWith(VARIABLE) ? name.slice(VARIABLE.length) : []));
  const others = changed
    .filter((name) => !name.startsWith(VARIABLE))
    .map((name) => {
      const none = FIELDS_WITH_VALUES[name];
      return none === undefined ? name : `${name} ${before[name] ?? none} → ${fields[name] ?? none}`;
    });
  const named = [...others, ...variables.map((name, i) => (i === 0 ? `variable ${name}` : name))];
  if (variables.length > 1) named[others.length] = `variables ${variables[0]}`;
  const more = named.length - MAX_LISTED_FIELDS;
  return more > 0 ? `${named.slice(0, MAX_LISTED_FIELDS).join(', ')} and ${more} more` : named.join(', ');
}

/** Whether the image in the files has changed since the deployment. */
export const hasOtherImage = ({ labels }: ServiceView, { fields }: DesiredService): boolean =>
  fieldsIn(labels[LABEL.fields])?.image !== fields?.image;

/** Null if the label is missing or invalid. */
function fieldsIn(label: string | undefined): WrittenFields | null {
  try {
    const read: unknown = JSON.parse(label ?? 'null');
    return typeof read === 'object' ? (read as WrittenFields | null) : null;
  } catch {
    return null;
  }
}
