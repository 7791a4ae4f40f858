import { fail } from '../../base/result.ts';
import type { RunningService } from '../../compose/images.ts';
import { type ObservedStack, STACK_LABEL } from '../../model/stack.ts';

/** Detects conflicts over routing mesh ports, each of which belongs to one service in the swarm. Pure. */

/**
 * Marks a stack invalid if it publishes a port of an earlier stack. Docker would fail partway through its deployment.
 */
export function withoutSharedPorts(stacks: readonly ObservedStack[]): readonly ObservedStack[] {
  const owners = new Map<string, { readonly stack: string; readonly service: string }>();
  return stacks.map((stack) => {
    if (!stack.desired?.ok) return stack;
    const { services } = stack.desired.value;
    const publications = services.flatMap(({ name, ports }) =>
      ports.map((port) => ({ name, port, owner: owners.get(port) })),
    );
    const conflict = publications.find(({ owner }) => owner !== undefined);
    if (conflict) {
      const { name, port, owner } = conflict;
      return {
        ...stack,
        desired: fail(
          `${name} publishes port ${port}, which ${owner?.service} in stack ${owner?.stack} also publishes`,
        ),
      };
    }
    for (const { name, port } of publications) owners.set(port, { stack: stack.name, service: name });
    return stack;
  });
}

/** Returns an error message if a service outside the stack uses one of these ports, or else null. */
export function describePortConflict(
  stack: string,
  ports: readonly string[],
  running: readonly RunningService[],
): string | null {
  for (const { Spec } of running) {
    if (Spec.Labels?.[STACK_LABEL] === stack) continue;
    const usedPorts = (Spec.EndpointSpec?.Ports ?? []).map(
      ({ PublishedPort, Protocol = 'tcp' }) => `${PublishedPort}/${Protocol}`,
    );
    const port = ports.find((candidate) => usedPorts.includes(candidate));
    if (port) return `port ${port} is in use by service ${Spec.Name}: change one of the ports, or remove that service`;
  }
  return null;
}
