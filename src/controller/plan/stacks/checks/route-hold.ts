import { SKEP } from '../../../../model/commands.ts';
import { type Advice, commandStep, diagnosed } from '../../../../model/diagnosis.ts';
import { proxyPortConflictOf } from '../../../../model/sites/proxy-ports.ts';
import { PROXY_SERVICE } from '../../../../model/sites/route.ts';
import { requiredPortsOf } from '../../../../model/stack.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';

/** Holds a deployment that would take a site down, because the proxy and a service cannot both have a port. */

const portsOf = ({ ports = [], hostPorts }: ServiceView): readonly string[] => [...ports, ...hostPorts];
const held = (cause: string, advice: Advice): StackPlan => ({
  state: 'Held',
  ...diagnosed(cause, advice),
  recheckMs: STACK_RECHECK_MS,
});

/**
 * Holds a rollback to a release that needs a port of the running proxy. If there is no proxy yet, holds a stack with
 * routes that would stop publishing a port while another service keeps the proxy from starting, because the site would
 * then be unreachable. Null if the deployment may continue.
 */
export function routeHold({ observed, declared, desired, liveServices, situation }: StackSituation): StackPlan | null {
  const { swarm, stacks } = situation;
  const desiredPorts = desired.services.flatMap(requiredPortsOf);
  if (swarm.services.some(({ name }) => name === PROXY_SERVICE)) {
    const conflict = observed.rollback && proxyPortConflictOf([{ name: 'the saved release', ports: desiredPorts }]);
    if (!conflict) return null;
    const cancel = SKEP.rollback(situation.record.cluster, observed.name, { cancel: true });
    return held(conflict.because, commandStep('remove the routes, or run ', cancel));
  }
  const closesPort = liveServices.flatMap(portsOf).some((port) => !desiredPorts.includes(port));
  if (!declared.routes?.length || !closesPort) return null;
  // The files of a valid stack have no port of the proxy, so its next deployment gives the port up.
  const releasingPorts = stacks.flatMap(({ name, desired: files, rollback }) =>
    files?.ok && !rollback ? servicesOf(name, swarm) : [],
  );
  const others = swarm.services.filter(
    (service) => ![...liveServices, ...releasingPorts].some(({ id }) => id === service.id),
  );
  const conflict = proxyPortConflictOf(others.map((service) => ({ name: service.name, ports: portsOf(service) })));
  return conflict && held(`service ${conflict.because}`, 'change it, or remove the routes');
}
