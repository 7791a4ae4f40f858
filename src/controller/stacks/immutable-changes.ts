import { LABEL } from '../../model/swarm/labels.ts';
import type { ComposeFile, ComposeNetwork, StackFile } from './stack-file.ts';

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
export function describeImmutableChanges(stack: string, file: StackFile, living: ExistingResources): string | null {
  const reasons = [
    ...Object.entries(file.networks ?? {}).flatMap(([key, network]) => {
      const name = network?.name ?? `${stack}_${key}`;
      const there = network?.external ? undefined : living.networks.find(({ Name }) => Name === name);
      const what = there ? networkDifference(network ?? {}, there) : null;
      return what ? `network ${name} ${what}` : [];
    }),
    ...fileReasons('config', file.configs, living.configs),
    ...fileReasons('secret', file.secrets, living.secrets),
  ];
  if (reasons.length === 0) return null;
  return `${reasons.join('; ')}. Docker cannot update this in place: rename the resource in the compose file (name: …)`;
}

function networkDifference(
  declared: ComposeNetwork,
  { Driver, Internal = false, Attachable = false, Options }: ExistingNetwork,
) {
  const { driver = 'overlay', internal = false, attachable = false, driver_opts: wanted = {} } = declared;
  if (driver !== Driver) return `uses driver ${Driver}, but the compose file specifies ${driver}`;
  if (internal !== Internal) return `is ${Internal ? '' : 'not '}internal, but the compose file specifies otherwise`;
  if (attachable !== Attachable)
    return `is ${Attachable ? '' : 'not '}attachable, but the compose file specifies otherwise`;
  const options = Options ?? {};
  // Docker adds its own options, such as the overlay's VXLAN IDs.
  const different = Object.keys({ ...wanted, ...('encrypted' in options && { encrypted: '' }) }).filter(
    (key) => (wanted[key] === undefined ? undefined : String(wanted[key])) !== options[key],
  );
  return different.length === 0 ? null : `has driver_opts that differ from the compose file: ${different.join(', ')}`;
}

function fileReasons(
  kind: string,
  declared: StackFile['configs'] = {},
  living: readonly ExistingConfigOrSecret[],
): readonly string[] {
  return Object.values(declared).flatMap((one: ComposeFile) => {
    const there = one.file === undefined ? undefined : living.find(({ Spec }) => Spec.Name === one.name)?.Spec;
    if (!there) return [];
    const content = there.Labels?.[LABEL.content];
    if (content !== undefined && content !== one.labels?.[LABEL.content])
      return `the content of ${kind} ${one.name} changed`;
    const isSame = (there.Templating?.Name ?? '') === (one.template_driver ?? '');
    return isSame ? [] : `${kind} ${one.name} has a different template_driver`;
  });
}
