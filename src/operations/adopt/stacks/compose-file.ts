import { composeKeyOf } from '../../../model/compose-key.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { composeService } from './compose-service.ts';
import { type ComposeEntry, createDeclarations, nonEmpty, omitUndefined } from './declarations.ts';
import type { LiveService, LiveSwarm } from './live-swarm.ts';

/** A compose file before serialization. Values are literal: `$` is not escaped yet. */
export interface ComposeFile {
  readonly services: Readonly<Record<string, ComposeEntry>>;
  readonly networks?: Readonly<Record<string, ComposeEntry | null>>;
  readonly volumes?: Readonly<Record<string, ComposeEntry | null>>;
  readonly secrets?: Readonly<Record<string, ComposeEntry | null>>;
  readonly configs?: Readonly<Record<string, ComposeEntry | null>>;
}

/** Running services that go into one compose file. */
export interface LiveStack {
  readonly name: string;
  /** False for a standalone service, which gets a stack of its own. */
  readonly isStack: boolean;
  readonly services: readonly LiveService[];
}

/** Groups the running services by stack. */
export function stacksIn({ services }: LiveSwarm): readonly LiveStack[] {
  const stacks = new Map<string, LiveService[]>();
  const standalone: LiveStack[] = [];
  for (const service of services) {
    const name = service.Spec.Labels?.[STACK_LABEL];
    if (name) stacks.set(name, [...(stacks.get(name) ?? []), service]);
    else standalone.push({ name: service.Spec.Name, isStack: false, services: [service] });
  }
  const grouped = [...stacks].map(([name, stackServices]) => ({ name, isStack: true, services: stackServices }));
  return [...grouped, ...standalone].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Builds the compose file of a running stack. Secrets and configs are referenced as external, not exported. Pure. */
export function composeFile({ name, isStack, services }: LiveStack, swarm: LiveSwarm): ComposeFile {
  const names = createDeclarations(name, swarm);
  const serviceEntries = services
    .map(({ Spec }): readonly [string, ComposeEntry] => {
      const key = isStack ? composeKeyOf(Spec.Name, name) : Spec.Name;
      const service = composeService(key, Spec, names);
      return [key, isStack ? service : (withoutEmpty(service) as ComposeEntry)];
    })
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const { networks, ...others } = names.all();
  const { default: defaultNetwork = null, ...rest } = networks;
  return {
    services: Object.fromEntries(serviceEntries),
    ...omitUndefined({ networks: nonEmpty(defaultNetwork ? { default: defaultNetwork, ...rest } : rest) }),
    ...omitUndefined(Object.fromEntries(Object.entries(others).map(([kind, section]) => [kind, nonEmpty(section)]))),
  };
}

/**
 * Removes empty objects. Docker distinguishes `limits: {}` from an absent field, but that only matters when a running
 * service is updated.
 */
function withoutEmpty(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return nonEmpty(
    omitUndefined(
      Object.fromEntries(Object.entries(value).map(([name, child]) => [name, withoutEmpty(child)] as const)),
    ),
  );
}
