import { hasDigest, normalizeImage, withoutDigest } from '../../../../model/image-reference.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import { type DesiredService, STACK_IMAGE_LABEL, type WrittenFields } from '../../../../model/stack.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';

/**
 * The fields whose values are shown, with their defaults. Other fields appear by name only, because plans are widely
 * shared.
 */
const FIELDS_WITH_VALUES: Readonly<Record<string, string>> = { image: 'none', replicas: '1' };
/** Maximum number of field names listed per service. The rest are counted. */
const MAX_LISTED_FIELDS = 8;
const VARIABLE = 'variable ';
/** The result of `changedFields` if the text of the compose files is unchanged. */
export const ONLY_VALUES_CHANGED = "values from an env file, or the stack's edition or entry";

type DeployedService = Pick<ServiceView, 'labels' | 'image'>;

/**
 * Describes what changed in a service's files since its deployment: `image web:2 → web:3, replicas 2 → 5, variable
 * LEVEL`. Null if it was deployed without the fields label, by an older skep or another tool.
 */
export function changedFields(service: DeployedService, declared: DesiredService): string | null {
  const written = parseFieldsLabel(service.labels[LABEL.fields]);
  if (written === null || declared.fields === undefined) return null;
  // The fields are compared as written, which would miss or obscure an image that a variable sets.
  const [from, to] = imageChangeOf(service, declared) ?? [];
  const deployedFields = from ? { ...written, image: from } : written;
  const fields = to ? { ...declared.fields, image: to } : declared.fields;
  const changed = [
    ...new Set([...Object.keys(FIELDS_WITH_VALUES), ...Object.keys(deployedFields), ...Object.keys(fields)]),
  ].filter((name) => deployedFields[name] !== fields[name]);
  // Only externally supplied values can have changed.
  if (changed.length === 0) return ONLY_VALUES_CHANGED;
  const variables = changed.flatMap((name) => (name.startsWith(VARIABLE) ? name.slice(VARIABLE.length) : []));
  const others = changed
    .filter((name) => !name.startsWith(VARIABLE))
    .map((name) => {
      const defaultValue = FIELDS_WITH_VALUES[name];
      return defaultValue === undefined
        ? name
        : `${name} ${deployedFields[name] ?? defaultValue} → ${fields[name] ?? defaultValue}`;
    });
  const descriptions = [...others, ...variables.map((name, i) => (i === 0 ? `variable ${name}` : name))];
  if (variables.length > 1) descriptions[others.length] = `variables ${variables[0]}`;
  const omittedCount = descriptions.length - MAX_LISTED_FIELDS;
  return omittedCount > 0
    ? `${descriptions.slice(0, MAX_LISTED_FIELDS).join(', ')} and ${omittedCount} more`
    : descriptions.join(', ');
}

/**
 * The deployed and the declared image. Null if they match or either is unknown. Both may be shown to users, because an
 * image name is no secret: every listing of tasks shows it.
 */
function imageChangeOf(
  { labels, image: running }: DeployedService,
  { image }: DesiredService,
): [string, string] | null {
  const deployed = labels[LABEL.image] ?? labels[STACK_IMAGE_LABEL] ?? running;
  if (deployed === undefined || image === undefined) return null;
  // With `images: Follow`, skep adds a digest to the image of the files.
  const from = hasDigest(image) ? deployed : withoutDigest(deployed);
  return isSameJson(normalizeImage(from), normalizeImage(image)) ? null : [from, image];
}

/** Whether the image in the files has changed since the deployment. */
export const hasOtherImage = (service: ServiceView, declared: DesiredService): boolean =>
  parseFieldsLabel(service.labels[LABEL.fields])?.image !== declared.fields?.image ||
  imageChangeOf(service, declared) !== null;

/** Parses the label that records a service's compose fields as of its deployment. Null if it is missing or invalid. */
function parseFieldsLabel(label: string | undefined): WrittenFields | null {
  try {
    const parsed: unknown = JSON.parse(label ?? 'null');
    return typeof parsed === 'object' ? (parsed as WrittenFields | null) : null;
  } catch {
    return null;
  }
}
