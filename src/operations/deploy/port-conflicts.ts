import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { ok } from '../../base/result.ts';
import { withoutRouteConflicts } from '../../controller/sites/route-conflicts.ts';
import type { ClusterName } from '../../model/ids.ts';
import { routesOf } from '../../model/sites/route.ts';
import { type ObservedStack, STACK_LABEL } from '../../model/stack.ts';
import { readDeclaredStacks } from '../preview/observe-cluster.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { observedServices } from './observed-stack.ts';

/** Throws if the stack needs a port that another service has, or if its first route takes a port from another stack. */
export async function assertPortsFree(plan: DeployPlan, caller: Caller): Promise<void> {
  const { located, paths, spec, current, status, stack, rendered } = plan;
  const own = rendered.desired.services.flatMap(({ name, ports, needs }) => portsOf(name, ports, needs?.hostPorts));
  const startsProxy = routesOf(current).length === 0 && routesOf(spec).length > 0;
  const planned: ObservedStack = { name: stack.name, desired: ok(rendered.desired), inProgress: null, last: null };
  if (own.length === 0 && !startsProxy && withoutRouteConflicts(spec, [planned])[0] === planned) return;
  const published = (observedServices(status) ?? [])
    .filter(({ labels }) => labels[STACK_LABEL] === stack.name)
    .flatMap(({ name, ports = [], hostPorts }) => portsOf(name, ports, hostPorts));
  // If the stack has a port, a conflict is that of the other stack, which merely declares it.
  const added = own.filter(
    ({ port, isHostMode }) => !published.some((live) => live.port === port && live.isHostMode === isHostMode),
  );
  const stacks = (spec.spec.stacks ?? []).filter(({ name }) => name !== stack.name);
  const ref = {
    cluster: spec.metadata.name as ClusterName,
    spec: { ...current, spec: { ...current.spec, stacks } },
    path: located.file.path,
  };
  // Rendering runs the docker client for each stack, and a routine release needs none of them.
  const declared = added.length > 0 || startsProxy ? await readDeclaredStacks(ref, {}, paths.specs, caller) : [];
  // A stack that cannot be rendered here, as without its secrets, is judged by its running services.
  const others = declared.filter(({ desired }) => desired?.ok);
  const isReplaced = (name: string | undefined): boolean =>
    name === stack.name || others.some((other) => other.name === name);
  const taken = [
    ...others
      .flatMap(({ desired }) => (desired?.ok ? desired.value.services : []))
      .flatMap(({ name, ports, needs }) => portsOf(name, ports, needs?.hostPorts)),
    ...(observedServices(status) ?? [])
      .filter(({ labels }) => !isReplaced(labels[STACK_LABEL]))
      .flatMap(({ name, ports = [], hostPorts }) => portsOf(name, ports, hostPorts)),
  ];
  const routeConflicts = withoutRouteConflicts(spec, [planned, ...(startsProxy ? others : [])]);
  const conflicts = added.flatMap(({ service, port, isHostMode }) => {
    // Services in host mode can share a port, on different nodes.
    const other = taken.find((candidate) => candidate.port === port && !(candidate.isHostMode && isHostMode));
    return other
      ? `${service} publishes port ${port}, which ${other.service} already has: choose another port, or remove that service first`
      : [];
  });
  const [problem] = [
    ...routeConflicts.flatMap(({ desired }) => (desired?.ok === false ? desired.problem : [])),
    ...conflicts,
  ];
  if (problem) throw badInput(`${problem}. Nothing was written.`);
}

const portsOf = (service: string, mesh: readonly string[], host: readonly string[] = []) =>
  [...mesh, ...host].map((port) => ({ service, port, isHostMode: host.includes(port) }));
