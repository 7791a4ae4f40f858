import { ok } from '../../../../src/base/result.ts';
import { afterChange, type InstanceView } from '../../../../src/model/instance.ts';
import { createSimulatedProvider } from '../../../../src/providers/simulated/provider.ts';
import type { ProviderFactory } from '../../../../src/simulation/simulation.ts';

const UNPROTECTED: InstanceView = { state: 'running', protection: { state: 'off' } };

/** The simulated provider, whose responding machines report a termination protection that skep can change, as in EC2. */
export function providerWithProtection(): ProviderFactory {
  const instances = new Map<string, InstanceView>();
  return (dependencies) => {
    const provider = createSimulatedProvider(dependencies);
    return {
      ...provider,
      infrastructure: {
        ...provider.infrastructure,
        async observe(ref, signal) {
          const view = await provider.infrastructure.observe(ref, signal);
          if (!view.ok) return view;
          const machines = view.value.machines.map((machine) =>
            machine.engine ? { ...machine, instance: instances.get(machine.id) ?? UNPROTECTED } : machine,
          );
          return ok({ ...view.value, machines });
        },
        async changeInstance(_ref, id, change) {
          instances.set(id, afterChange(instances.get(id) ?? UNPROTECTED, change));
          return ok(undefined);
        },
      },
    };
  };
}
