import type { DesiredService, WrittenFields } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';

/** What these fields have is shown. Of all others only the name is: a plan is read by many. */
const SHOWN: Readonly<Record<string, string>> = { image: 'none', replicas: '1' };
/** More fields of one service than these are counted. Our choice. */
const NAMED = 8;
const VARIABLE = 'variable ';

/**
 * What the files of a service say otherwise than when it was deployed: `image web:2 → web:3, replicas 2 → 5, variable LEVEL`.
 * Null: an older skep deployed it, or somebody else, and left no word of them.
 */
export function changedFields({ labels }: ServiceView, { fields }: DesiredService): string | null {
  const before = fieldsIn(labels[LABEL.fields]);
  if (before === null || fields === undefined) return null;
  const changed = [...new Set([...Object.keys(SHOWN), ...Object.keys(before), ...Object.keys(fields)])].filter(
    (name) => before[name] !== fields[name],
  );
  // All that is left are values from outside.
  if (changed.length === 0) return 'values from env or env_file';
  const variables = changed.flatMap((name) => (name.startsWith(VARIABLE) ? name.slice(VARIABLE.length) : []));
  const others = changed
    .filter((name) => !name.startsWith(VARIABLE))
    .map((name) => {
      const none = SHOWN[name];
      return none === undefined ? name : `${name} ${before[name] ?? none} → ${fields[name] ?? none}`;
    });
  const named = [...others, ...variables.map((name, i) => (i === 0 ? `variable ${name}` : name))];
  if (variables.length > 1) named[others.length] = `variables ${variables[0]}`;
  const more = named.length - NAMED;
  return more > 0 ? `${named.slice(0, NAMED).join(', ')} and ${more} more` : named.join(', ');
}

/** Whether its files name the image otherwise than when it was deployed. */
export const hasOtherImage = ({ labels }: ServiceView, { fields }: DesiredService): boolean =>
  fieldsIn(labels[LABEL.fields])?.image !== fields?.image;

/** Null: there are none, or somebody wrote something else there. */
function fieldsIn(label: string | undefined): WrittenFields | null {
  try {
    const read: unknown = JSON.parse(label ?? 'null');
    return typeof read === 'object' ? (read as WrittenFields | null) : null;
  } catch {
    return null;
  }
}
