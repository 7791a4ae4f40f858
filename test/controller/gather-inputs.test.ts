import { expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { gatherInputs } from '../../src/controller/gather-inputs.ts';
import type { StackDeployer } from '../../src/controller/stacks/stacks.ts';
import { perKind } from '../../src/model/ids.ts';
import type { Provider } from '../../src/providers/provider.ts';
import { aDesired, anInfrastructure, aSwarm } from '../support/planner/builders.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const WORK = { kind: 'deploy', hash: 'h1' } as const;

it('an observation does not treat a deployment as done if it finished after the services were listed', async () => {
  let isOver = false;
  const provider = {
    records: { read: async () => ok(null) },
    infrastructure: { observe: async () => ok(anInfrastructure([])) },
    swarm: {
      async observe() {
        const before = aSwarm();
        isOver = true;
        return ok(before);
      },
    },
  } as unknown as Provider;
  const stacks = {
    observe: async () => [
      {
        name: 'shop',
        desired: null,
        inProgress: isOver ? null : WORK,
        last: isOver ? { ...WORK, problem: null } : null,
      },
    ],
    images: { observe: async () => undefined },
  } as unknown as StackDeployer;
  const desired = aDesired({ spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] } });
  const { ports, cluster } = createSimulatedController();
  const declared = async () => ({ kind: 'document', desired }) as const;
  const seen = await gatherInputs(cluster, null, { ...ports, declared, providers: perKind(() => provider), stacks });
  expect(seen.observed.stacks).toMatchObject([{ inProgress: WORK, last: null }]);
});
