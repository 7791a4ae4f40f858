import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { readServiceCall, updateServiceCall } from '../../docker/service-calls.ts';
import { type DesiredService, STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';

interface Service {
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Labels?: Readonly<Record<string, string>> | null };
}

/**
 * Restores the stack label on services where it was removed or changed. Otherwise the Docker CLI would try to create
 * them and hit a name conflict. Only modifies services that skep deployed from these exact files.
 */
export async function restoreStackLabels(
  engine: Engine,
  stack: string,
  missing: readonly DesiredService[],
  signal: AbortSignal,
): Promise<void> {
  for (const { name, hash } of missing) {
    const service = await engine.call<Service>(readServiceCall(name), signal).catch(ignoreStatus(404));
    const labels = service?.Spec.Labels ?? {};
    if (!service || labels[LABEL.deployed] !== hash || labels[STACK_LABEL] === stack) continue;
    const body = { ...service.Spec, Labels: { ...labels, [STACK_LABEL]: stack } };
    await engine.call(updateServiceCall(name, service.Version.Index, body), signal);
  }
}
