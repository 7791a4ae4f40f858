import type { ComposeConfigOrSecret, ComposeNetwork, StackFile } from '../../compose/stack-file.ts';
import { LABEL } from '../../model/swarm/labels.ts';

/** Detects changes to immutable resources, which Docker silently ignores when a stack is redeployed. Pure. */

/** The existing resources, as the engine lists them. */
export interface ExistingResources {
  readonly networks: readonly ExistingNetwork[];
  readonly configs: readonly ExistingConfigOrSecret[];
  readonly secrets: readonly ExistingConfigOrSecret[];
}

export interface ExistingNetwork {
  readonly Name: string;
  readonly Driver: string;
  readonly Internal?: boolean;
  readonly Attachable?: boolean;
  readonly Options?: Readonly<Record<string, string>> | null;
}

export interface ExistingConfigOrSecret {
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: Readonly<Record<string, string>> | null;
    readonly Templating?: { readonly Name?: string } | null;
  };
}

/** Returns why the deployed stack would differ from its files, or null if it would not. */
export function describeImmutableChanges(stack: string, file: StackFile, existing: ExistingResources): string | null {
  const reasons = [
    ...Object.entries(file.networks ?? {}).flatMap(([key, network]) => {
      const name = network?.name ?? `${stack}_${key}`;
      const current = network?.external ? undefined : existing.networks.find(({ Name }) => Name === name);
      const difference = current ? networkDifference(network ?? {}, current) : null;
      return difference ? `network ${name} ${difference}` : [];
    }),
    ...fileReasons('config', file.configs, existing.configs),
    ...fileReasons('secret', file.secrets, existing.secrets),
  ];
  if (reasons.length === 0) return null;
  return `${reasons.join('; ')}. Docker cannot update this in place: rename the resource in the compose file (name: …)`;
}

function networkDifference(
  declared: ComposeNetwork,
  { Driver, Internal = false, Attachable = false, Options }: ExistingNetwork,
) {
  const { driver = 'overlay', internal = false, attachable = false, driver_opts: declaredOptions = {} } = declared;
  if (driver !== Driver) return `uses driver ${Driver}, but the compose file specifies ${driver}`;
  if (internal !== Internal) return `is ${Internal ? '' : 'not '}internal, but the compose file specifies otherwise`;
  if (attachable !== Attachable)
    return `is ${Attachable ? '' : 'not '}attachable, but the compose file specifies otherwise`;
  const options = Options ?? {};
  // Docker adds its own options, such as the overlay's VXLAN IDs.
  const differingKeys = Object.keys({ ...declaredOptions, ...('encrypted' in options && { encrypted: '' }) }).filter(
    (key) => (declaredOptions[key] === undefined ? undefined : String(declaredOptions[key])) !== options[key],
  );
  return differingKeys.length === 0
    ? null
    : `has driver_opts that differ from the compose file: ${differingKeys.join(', ')}`;
}

function fileReasons(
  kind: string,
  declared: StackFile['configs'] = {},
  existing: readonly ExistingConfigOrSecret[],
): readonly string[] {
  return Object.values(declared).flatMap((resource: ComposeConfigOrSecret) => {
    const current =
      resource.file === undefined ? undefined : existing.find(({ Spec }) => Spec.Name === resource.name)?.Spec;
    if (!current) return [];
    const content = current.Labels?.[LABEL.content];
    if (content !== undefined && content !== resource.labels?.[LABEL.content])
      return `the content of ${kind} ${resource.name} changed`;
    const isSame = (current.Templating?.Name ?? '') === (resource.template_driver ?? '');
    return isSame ? [] : `${kind} ${resource.name} has a different template_driver`;
  });
}
