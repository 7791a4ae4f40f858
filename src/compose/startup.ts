import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { composeKeyOf } from '../model/compose-key.ts';
import { type DeclaredStack, MIN_PATIENCE_MS } from '../model/stack.ts';
import type { StartProbes } from '../model/start-probes.ts';
import type { Project } from './project/load-project.ts';

/** How long an update may take to pass its health check, by the values as written. No part of any hash. Pure. */

/** Docker's defaults. */
const INTERVAL_MS = 30_000;
const RETRIES = 3;
/** The last probe starts only when its interval has passed. */
const LAST_PROBE_MS = 5_000;

export function withStartups(
  desired: DeclaredStack,
  { services }: Project,
  { name: stack, routes = [] }: StackDeclaration,
  probes: StartProbes,
): DeclaredStack {
  const described = desired.services.map((service) => {
    const key = composeKeyOf(service.name, stack);
    const { healthcheck: check, ports = [] } = services.get(key)?.value ?? {};
    // The timing of an image's own check is unknown here.
    if (!check?.test || service.isOneShot || service.job) return service;
    const periodMs = check.start_period ?? probes[key]?.periodMs ?? 0;
    const statedMs = periodMs + (check.retries || RETRIES) * (check.interval || INTERVAL_MS);
    const called = [...check.test.join(' ').matchAll(/http(s?):\/\/[\w.-]+(?::(\d+))?/g)].map(([, tls, port]) =>
      Number(port ?? (tls ? 443 : 80)),
    );
    const routed = routes.flatMap((route) => (route.service === key ? route.port : []));
    const startup = {
      patienceMs: Math.max(MIN_PATIENCE_MS, statedMs + LAST_PROBE_MS),
      ports: [routed, called, ports.map(({ target }) => target)].find((list) => list.length > 0) ?? [],
    };
    return { ...service, startup };
  });
  return { ...desired, services: described };
}
