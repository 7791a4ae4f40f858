import { ignoreStatus } from '../../docker/containers.ts';
import { type Engine, segment } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';
import { STACK_LABEL } from '../../model/stack.ts';

interface NamedResource {
  readonly ID?: string;
  readonly Id?: string;
  /** Set for networks. */
  readonly Name?: string;
  /** Set for configs and secrets. */
  readonly Spec?: { readonly Name: string };
}
interface Service {
  readonly Spec: { readonly Name?: string };
  readonly PreviousSpec?: unknown;
}

const KINDS = ['configs', 'secrets', 'networks'] as const;

/** Removes these services. Ignores any that no longer exist. */
export async function removeServices(engine: Engine, names: readonly string[], signal: AbortSignal): Promise<void> {
  for (const name of names) await remove(engine, `/services/${segment(name)}`, signal);
}

/**
 * Removes a stack's configs, secrets and networks that are no longer declared and that no service references, in its
 * current spec or its rollback spec. Declared but unused ones stay, because other stacks may use them.
 * Returns the names that Docker refused to remove: a network still has tasks for a few seconds after its last service
 * is removed.
 */
export async function removeUnused(
  engine: Engine,
  stack: string,
  declared: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const resourcesByKind = await Promise.all(
    KINDS.map((kind) => listStackResources<NamedResource>(engine, kind, stack, signal)),
  );
  if (resourcesByKind.flat().every((resource) => declared.has(nameOf(resource)))) return [];
  // List services last, because a service created in the meantime may reference any of these.
  const services = await allServices(engine, signal);
  const inUse = JSON.stringify(services.map(({ Spec, PreviousSpec }) => [Spec, PreviousSpec]));
  const refused: string[] = [];
  for (const [i, kind] of KINDS.entries()) {
    for (const resource of resourcesByKind[i] ?? []) {
      const { ID, Id = ID } = resource;
      const name = nameOf(resource);
      if (Id === undefined || declared.has(name) || inUse.includes(`"${Id}"`)) continue;
      await remove(engine, `/${kind}/${Id}`, signal).catch((error) => {
        if (!(error instanceof EngineError)) throw error;
        refused.push(name);
      });
    }
  }
  return refused;
}

/** Describes the stack's resources that other services use, which block its removal. Null if there are none. */
export async function describeExternalUsers(
  engine: Engine,
  stack: string,
  signal: AbortSignal,
): Promise<string | null> {
  const [services, ...resourcesByKind] = await Promise.all([
    allServices(engine, signal),
    ...KINDS.map((kind) => listStackResources<NamedResource>(engine, kind, stack, signal)),
  ]);
  const reasons = resourcesByKind.flatMap((resources, i) =>
    (resources as readonly NamedResource[]).flatMap((resource) => {
      const id = resource.ID ?? resource.Id;
      const users = services
        .filter(({ Spec }) => JSON.stringify(Spec).includes(`"${id}"`))
        .map(({ Spec }) => Spec.Name);
      return users.length === 0 ? [] : `${KINDS[i]?.slice(0, -1)} ${nameOf(resource)} is used by ${users.join(', ')}`;
    }),
  );
  return reasons.length === 0 ? null : `${reasons.join('; ')}: remove that first`;
}

const nameOf = ({ Name, Spec }: NamedResource): string => Name ?? Spec?.Name ?? '';

/** Lists a stack's resources of one kind. */
export async function listStackResources<T>(
  engine: Engine,
  kind: 'configs' | 'secrets' | 'networks' | 'services',
  stack: string,
  signal: AbortSignal,
): Promise<readonly T[]> {
  const query = { filters: { label: [`${STACK_LABEL}=${stack}`] } };
  return engine.call({ method: 'GET', path: `/${kind}`, query }, signal);
}

export const allServices = <T = Service>(engine: Engine, signal: AbortSignal): Promise<readonly T[]> =>
  engine.call({ method: 'GET', path: '/services' }, signal);

const remove = (engine: Engine, path: string, signal: AbortSignal): Promise<void> =>
  engine.call<void>({ method: 'DELETE', path }, signal).catch(ignoreStatus(404));
