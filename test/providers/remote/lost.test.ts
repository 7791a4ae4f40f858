import { expect, it } from 'vitest';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId, SwarmId } from '../../../src/model/ids.ts';
import { classifyReturnedManager, type SurvivingSwarm } from '../../../src/model/returned-hosts.ts';
import { createLostHosts } from '../../../src/providers/remote/lost.ts';
import type { Info } from '../../../src/providers/swarm/engine-view.ts';
import type { Swarm } from '../../../src/providers/swarm-control.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const LOST = { machine: 'm2' as MachineId, swarm: 'swarm1' as SwarmId };
const GONE_ON = { members: [{ id: 'id-m1' }], respondingIds: ['id-m1'] } as unknown as SurvivingSwarm;
const listed = (reachability: string) =>
  ({ ...GONE_ON, members: [{ id: 'id-m2', manager: { reachability } }] }) as unknown as SurvivingSwarm;
const saying = (over: Partial<Info['Swarm']>): Info => ({
  ServerVersion: '28.5.2',
  Swarm: { NodeID: 'id-m2', LocalNodeState: 'active', ControlAvailable: true, Error: '', ...over },
});
const peers = (...ids: readonly string[]) => ({ RemoteManagers: ids.map((NodeID) => ({ NodeID })) });

it.each<[string, Partial<Info['Swarm']>, SurvivingSwarm, string]>([
  ['is still in the old swarm, which has a leader again', { Cluster: { ID: 'swarm1' } }, GONE_ON, 'member'],
  ['has no leader, and has the survivor as a peer', peers('id-m1', 'id-m2', 'id-m3'), GONE_ON, 'member'],
  [
    'has no leader, while the swarm is unreachable',
    peers('id-m1', 'id-m2'),
    { members: null, respondingIds: ['id-m1'] },
    'member',
  ],
  ['is still listed, but not in Raft', { ControlAvailable: false }, listed('unreachable'), 'member'],
  ['rejoined Raft in time', { Cluster: { ID: 'swarm1' } }, listed('reachable'), 'free'],
  ['was reinstalled', { NodeID: '', LocalNodeState: 'inactive' }, GONE_ON, 'free'],
  ['is now in another swarm, and must not be changed', { Cluster: { ID: 'swarm2' } }, GONE_ON, 'unmanaged'],
  ['is in another swarm that has no leader', peers('id-x', 'id-m2'), GONE_ON, 'unmanaged'],
])('classifyReturnedManager classifies an abandoned manager that %s', (_, said, goneOn, is) => {
  expect(classifyReturnedManager(saying(said).Swarm, LOST, goneOn)).toBe(is);
});

it('a host that moved to another swarm since the last observation is not made to leave it', async () => {
  const call = async () => ({ Swarm: { NodeID: 'elsewhere' } });
  const options = { sshMachines: createSshMachines(SPEC_INVENTORY_MESSAGES), connections: { to: () => ({ call }) } };
  const { guardLeave } = createLostHosts(options as unknown as Parameters<typeof createLostHosts>[0]);
  const told: string[] = [];
  const swarm = { leave: async (_: unknown, machine: string) => void told.push(machine) } as unknown as Swarm;
  const { signal } = new AbortController();
  const answer = await guardLeave(swarm).leave({ cluster: 'demo' as ClusterName }, 'w1' as MachineId, signal);
  expect([answer, told]).toMatchObject([{ problem: { kind: 'conflict' } }, []]);
});

it('an abandoned manager that responds after the observation triggers a reconciliation, and a dead one does not', async () => {
  const clock = createFakeClock();
  const hinted: string[] = [];
  async function lookAt(answers: boolean): Promise<void> {
    const call = async () => {
      await clock.sleep(10_000); // it has no leader yet
      if (answers) return saying({ Cluster: { ID: 'swarm1' } } as never);
      throw new Error('No route to host');
    };
    const lost = createLostHosts({
      ...{ sshMachines: createSshMachines(SPEC_INVENTORY_MESSAGES), connections: { to: () => ({ call }) }, clock },
      onLateResponse: (cluster: string) => void hinted.push(cluster),
    } as unknown as Parameters<typeof createLostHosts>[0]);
    const looking = lost.findReturned(
      { cluster: 'demo' as ClusterName, lost: [LOST] },
      GONE_ON,
      new AbortController().signal,
    );
    await clock.step(1_000);
    expect((await looking).returned).toEqual([]);
    await clock.step(10_000);
  }
  await lookAt(false);
  expect(hinted).toEqual([]);
  await lookAt(true);
  expect(hinted).toEqual(['demo']);
});
