import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { LabelledVolume } from '../../../src/docker/label-volume.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { LABEL } from '../../../src/model/swarm/labels.ts';
import type { LocalConnections } from '../../../src/providers/local/connections.ts';
import type { MachineImages } from '../../../src/providers/local/images.ts';
import { createMachines } from '../../../src/providers/local/machines.ts';
import { labelsOf } from '../../../src/providers/local/names.ts';
import { createObserve } from '../../../src/providers/local/observe.ts';
import type { ContainerRow } from '../../../src/providers/local/resources.ts';
import { must, signal } from '../../conformance/subject.ts';
import { aRef } from '../../support/planner/builders.ts';
import { aContainer, aHostEngine } from './host-engine.ts';

const ref = aRef({ workers: { web: 1 } });
const NODE = 'demo-web-a1b2' as MachineId;
const LABELS = labelsOf('me', ref.cluster, 'machine', { [LABEL.pool]: 'web', [LABEL.created]: '0' });
const DISK = { Name: 'disk1', Labels: labelsOf('me', ref.cluster, 'disk', { [LABEL.machine]: NODE }) };

/**
 * A look at what the host's engine lists; the engine of each node answers. `isHeard`: somebody wants hints, as a
 * controller does. `unused`: the volumes that no container uses.
 */
async function look(
  containers: readonly ContainerRow[],
  volumes: readonly LabelledVolume[] = [],
  { isHeard = true, unused = volumes } = {},
) {
  const host = aHostEngine({
    'GET /containers/json': () => containers,
    'GET /networks': () => [],
    'GET /volumes': ({ query }) => ({ Volumes: JSON.stringify(query).includes('dangling') ? unused : volumes }),
  });
  const asked: string[] = [];
  const node = aHostEngine({
    'GET /info': () => ({ ServerVersion: '28.5.2', Swarm: { NodeID: 'n1', LocalNodeState: 'active', Error: '' } }),
    'GET /containers/json': () => [],
    'GET /volumes': () => ({ Volumes: [] }),
  });
  const connections: LocalConnections = {
    to: (_, machine) => {
      asked.push(machine);
      return node.engine;
    },
    isResponsive: () => false,
    ...{ setResponsive: () => {}, forget: () => {}, retainOnly: () => {}, close: () => {} },
  };
  const followed: unknown[] = [];
  const observe = createObserve({
    ...{ host: host.engine, owner: 'me', clock: systemClock, connections },
    images: { resolve: async () => ({}) } as unknown as MachineImages,
    forwarder: { ensure: () => Promise.reject(new Error('not asked')), targets: async () => null },
    followedPorts: { view: async () => ({ at: null, open: [], closed: [] }) },
    readiness: { shouldQuery: () => false, watch: () => {} },
    hints: { subscribe: () => {}, notify: () => {}, hasSubscribers: () => isHeard },
    swarmEvents: { follow: (_, machines) => void followed.push(...machines.map(({ id }) => id)) },
    managed: async () => false,
  });
  const again = async () => must(await observe(ref, signal));
  return { view: await again(), again, asked, followed };
}

describe('observing a local cluster', () => {
  it('reports how to resume a paused node, and does not wait for its engine', async () => {
    const { view, asked } = await look([aContainer(NODE, { Labels: LABELS, State: 'paused' })]);
    expect(view.machines).toMatchObject([
      { isPaused: true, detail: `it is paused: run docker unpause ${NODE} to resume it` },
    ]);
    expect(asked).toEqual([]);
  });

  it('probes a newly started node in the first observation, which may follow a restart of the controller', async () => {
    const { view } = await look([aContainer(NODE, { Labels: LABELS })]);
    expect(view.machines).toMatchObject([{ engine: { swarm: 'active' } }]);
  });

  it.each([
    ['waits for a newly started node in a controller', true, { engine: null, detail: 'it is starting' }],
    ['probes a newly started node in a one-shot command', false, { engine: { swarm: 'active' } }],
  ])('later %s', async (_, isHeard, machine) => {
    const { again } = await look([aContainer(NODE, { Labels: LABELS })], [], { isHeard });
    expect((await again()).machines).toMatchObject([machine]);
  });

  it('reflects manual changes in the swarm', async () => {
    expect((await look([aContainer(NODE, { Labels: LABELS })])).followed).toEqual([NODE]);
  });

  it('reports the volume of a manually removed node', async () => {
    expect((await look([], [DISK])).view.leftDisks).toMatchObject([{ machine: NODE, pool: 'web', volume: 'disk1' }]);
    expect((await look([aContainer(NODE, { Labels: LABELS })], [DISK])).view.leftDisks).toBeUndefined();
  });

  it.each([
    ['still lists its container', [aContainer(NODE, { Labels: LABELS, State: 'removing' })]],
    ['no longer lists it', []],
  ])('also reports that volume while Docker is removing the node and %s', async (_, containers) => {
    const { view } = await look(containers, [DISK], { unused: [] });
    expect(view.machines).toEqual([]);
    expect(view.leftDisks).toMatchObject([{ machine: NODE, volume: 'disk1', isUsed: true }]);
  });
});

it('the volume of a manually removed node is removed like the node itself', async () => {
  const host = aHostEngine({
    'GET /containers/': () => {
      throw new EngineError(404, 'no such container');
    },
    'GET /volumes': () => ({ Volumes: [DISK] }),
  });
  const { removeMachine } = createMachines({
    ...{ host: host.engine, owner: 'me', clock: systemClock, failpoint: noFailpoint, forget: () => {} },
    images: {} as MachineImages,
  });
  must(await removeMachine(ref, NODE, signal));
  expect(host.said()).toEqual(['DELETE /volumes/disk1']);
});
