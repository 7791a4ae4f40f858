import { fail } from '../../base/result.ts';
import { type ObservedStack, STACK_LABEL } from '../../model/stack.ts';
import type { RunningService } from './registry/images.ts';

/** Detects conflicts over routing mesh ports, each of which belongs to one service in the swarm. Pure. */

/**
 * Marks a stack invalid if it publishes a port of an earlier stack. Docker would fail partway through its deployment.
 */
export function withoutSharedPorts(looks: readonly ObservedStack[]): readonly ObservedStack[] {
  const owners = new Map<string, { readonly stack: string; readonly service: string }>();
  return looks.map((look) => {
    if (!look.desired?.ok) return look;
    const { services } = look.desired.value;
    const all = services.flatMap(({ name, ports }) => ports.map((port) => ({ name, port, owner: owners.get(port) })));
    const shared = all.find(({ owner }) => owner !== undefined);
    if (shared) {
      const { name, port, owner } = shared;
      return {
        ...look,
        desired: fail(
          `${name} publishes port ${port}, which ${owner?.service} in stack ${owner?.stack} also publishes`,
        ),
      };
    }
    for (const { name, port } of all) owners.set(port, { stack: look.name, service: name });
    return look;
  });
}

/** Returns an error message if a service outside the stack uses one of these ports, or else null. */
export function takenPort(stack: string, ports: readonly string[], living: readonly RunningService[]): string | null {
  for (const { Spec } of living) {
    if (Spec.Labels?.[STACK_LABEL] === stack) continue;
    const taken = (Spec.EndpointSpec?.Ports ?? []).map(
      ({ PublishedPort, Protocol = 'tcp' }) => `${PublishedPort}/${Protocol}`,
    );
    const port = ports.find((one) => taken.includes(one));
    if (port) return `port ${port} is in use by service ${Spec.Name}: change one of the ports, or remove that service`;
  }
  return null;
}
