import type { Engine } from '../../docker/engine.ts';
import { listServicesCall, updateServiceCall } from '../../docker/service-calls.ts';
import { pinOf, withPin } from '../../model/policy/pin.ts';
import { withoutStopFirst } from '../../model/policy/stop-first.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import type { StackStep } from '../../model/step.ts';

interface Service {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: Readonly<Record<string, string>> | null;
    readonly TaskTemplate: { readonly Placement?: { readonly Constraints?: readonly string[] | null } | null };
  };
}

const servicesOf = (engine: Engine, stack: string, signal: AbortSignal): Promise<readonly Service[]> =>
  engine.call(listServicesCall({ label: [`${STACK_LABEL}=${stack}`] }), signal);

/** Pins the running version of these services before their update, so that a rollback also stays with the data. */
export async function pinBeforeUpdate(
  engine: Engine,
  { stack, kept, pinFirst = [] }: Extract<StackStep, { readonly kind: 'deploy' }>,
  signal: AbortSignal,
): Promise<void> {
  if (pinFirst.length === 0) return;
  for (const service of await servicesOf(engine, stack, signal)) {
    const { Name } = service.Spec;
    if (pinFirst.includes(Name)) await setPin(engine, service, pinOf(kept[Name]?.labels ?? {}), signal);
  }
}

/** Also restores the update order after a restart. Skips a service that changed since the planner saw it. */
export async function unpinServices(
  engine: Engine,
  { stack, versions }: Extract<StackStep, { readonly kind: 'unpin-services' }>,
  signal: AbortSignal,
): Promise<void> {
  for (const service of await servicesOf(engine, stack, signal))
    if (versions[service.Spec.Name] === service.Version.Index)
      await setPin(engine, { ...service, Spec: withoutStopFirst(service.Spec) }, [], signal);
}

/** Changes nothing but the placement, so Docker restarts no task. The docker client would also reorder mounts and variables. */
async function setPin(engine: Engine, { ID, Version, Spec }: Service, pin: readonly string[], signal: AbortSignal) {
  const { Placement } = Spec.TaskTemplate;
  const { constraints, labels } = withPin(
    { constraints: Placement?.Constraints ?? [], labels: Spec.Labels ?? {} },
    pin,
  );
  const TaskTemplate = { ...Spec.TaskTemplate, Placement: { ...Placement, Constraints: constraints } };
  await engine.call(updateServiceCall(ID, Version.Index, { ...Spec, Labels: labels, TaskTemplate }), signal);
}
