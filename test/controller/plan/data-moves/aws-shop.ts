import { parse } from 'yaml';
import { ok } from '../../../../src/base/result.ts';
import { createBackupListings } from '../../../../src/controller/backup-listings.ts';
import { createStacks } from '../../../../src/controller/stacks/stacks.ts';
import { previewDraft } from '../../../../src/install/aws/launch-spec.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import { withEc2 } from '../../../../src/providers/aws/ec2/with-ec2.ts';
import { TAG } from '../../../../src/providers/aws/names.ts';
import { generatedComposeRenderer } from '../../../../src/simulation/stacks/compose.ts';
import { draftSpec } from '../../../../src/spec-files/new-spec.ts';
import { createAwsAccount } from '../../../simulation/search/aws/account.ts';
import { awsProviderOver } from '../../../simulation/search/aws/provider.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';
import { BACKUPS } from '../data/data-cluster.ts';

/**
 * The cluster that `skep create --provider aws` declares, with one backed-up stack. It has the provider's own code for
 * stacks, groups and EC2, over an account in this process. The engines and the record are simulated.
 */

type Tree = string | readonly Tree[] | { readonly [name: string]: Tree };
const childrenOf = (tree: Tree): object[] =>
  typeof tree === 'string'
    ? []
    : (Array.isArray(tree) ? tree.map((item) => ['item', item]) : Object.entries(tree)).map(([name, inner]) => ({
        name,
        text: typeof inner === 'string' ? inner : '',
        children: childrenOf(inner),
      }));

/** What EC2 knows, and what a test has broken. Each set has instance IDs. */
const anEc2 = () => ({
  tagged: new Set<string>(),
  kept: new Set<string>(),
  undeletable: new Set<string>(),
  /** Actions that EC2 refuses. */
  denied: new Set<string>(),
  /** What an agent reports in place of the truth. */
  reports: new Map<string, Partial<Machine>>(),
});

function ec2Calls(ec2: ReturnType<typeof anEc2>, machines: () => readonly { id: string; state: string }[]) {
  const set = (ids: Set<string>, id: string, isMember: boolean) => (isMember ? ids.add(id) : ids.delete(id));
  const exists = (id: string) => machines().some((machine) => machine.id === id);
  function respond(action: string, input: Record<string, string>): Tree {
    if (ec2.denied.has(action)) throw Object.assign(new Error('not authorized'), { name: 'UnauthorizedOperation' });
    const { InstanceId: id = '', VolumeId = '' } = input;
    const deletes = input['BlockDeviceMapping.1.Ebs.DeleteOnTermination'];
    const disables = input['DisableApiTermination.Value'];
    if (deletes) set(ec2.kept, id, deletes === 'false');
    if (disables) set(ec2.undeletable, id, disables === 'true');
    if (action === 'CreateTags') ec2.tagged.add(input['Tag.1.Value'] ?? '');
    if (action === 'DeleteVolume') ec2.kept.delete(VolumeId.slice('vol-'.length));
    const instancesSet = machines().map(({ id, state }) => ({
      ...{ instanceId: id, rootDeviceName: 'root', instanceState: { name: state === 'stopped' ? state : 'running' } },
      blockDeviceMapping: [
        { deviceName: 'root', ebs: { volumeId: `vol-${id}`, deleteOnTermination: String(!ec2.kept.has(id)) } },
      ],
    }));
    const volumeSet = [...ec2.tagged]
      .filter((id) => exists(id) || ec2.kept.has(id))
      .map((id) => ({
        ...{ volumeId: `vol-${id}`, availabilityZone: 'a', size: '20', tagSet: [{ key: TAG.instance, value: id }] },
        attachmentSet: exists(id) ? [{ instanceId: id }] : [],
      }));
    const disableApiTermination = { value: String(ec2.undeletable.has(id)) };
    return { reservationSet: [{ instancesSet }], instanceStatusSet: [], volumeSet, disableApiTermination };
  }
  return {
    query: async (_: string, action: string, input: Record<string, string>) => ({
      ...{ name: 'Response', text: '' },
      children: childrenOf(respond(action, input)),
    }),
  };
}

/** @param size the number of workers */
export async function anAwsShop(services: object, size = 2) {
  const ec2 = anEc2();
  const world = () => sim.worlds.read(sim.cluster);
  const sim = createSimulatedController(1, {
    over(simulated, parts) {
      const account = createAwsAccount({ ...parts, injectedFaults: {} } as never);
      const provider = awsProviderOver(account)(parts, undefined as never);
      const { infrastructure } = provider;
      const observe: typeof infrastructure.observe = async (ref, signal) => {
        const view = await infrastructure.observe(ref, signal);
        if (!view.ok) return view;
        const machines = view.value.machines.map((machine) => ({ ...machine, ...ec2.reports.get(machine.id) }));
        return ok({ ...view.value, machines });
      };
      const calls = ec2Calls(ec2, (): readonly { id: string; state: string }[] => world()?.machines ?? []);
      const withInstances = withEc2({ ...infrastructure, observe } as never, { calls, clock: parts.clock } as never);
      const { startMachine, hints } = simulated.infrastructure;
      // These groups have no lifecycle hook, so they still count an instance that has a termination notice.
      const resize: typeof infrastructure.resize = (ref, request, signal) => {
        const held = world()?.machines.filter(({ pool, leaving }) => pool === request.pool && leaving).length ?? 0;
        return infrastructure.resize(ref, { ...request, count: request.count + held }, signal);
      };
      return { ...provider, infrastructure: { ...withInstances, resize, startMachine, hints } };
    },
  });
  const run = () => Promise.reject(new Error('there is no program'));
  const stores = { read: async () => ok({ to: BACKUPS.backups.to, env: {}, image: 'restic' }) };
  Object.assign(sim.ports, {
    writer: '0.13',
    stores,
    listings: createBackupListings(stores as never, sim.clock),
    stacks: createStacks({ specs: '/', env: {}, run, renderer: generatedComposeRenderer }),
  });
  const options = { name: 'demo', provider: 'aws', managers: null, size, from: null, changes: [] } as const;
  const { spec } = parse(previewDraft(await draftSpec(options, { specs: '/', state: '/' } as never, '/'), 'eu-west-3'));
  const move = () => world()?.record?.backups?.move;
  const status = () => sim.status().status;

  async function until(isDone: () => unknown): Promise<void> {
    for (let i = 0; i < 600; i++) {
      const { nextMs } = await sim.pass();
      await new Promise((done) => setImmediate(done));
      if (isDone()) return;
      await sim.clock.step(Math.min(Math.max((nextMs ?? 20_000) * 4, 2_000), 20_000));
    }
    throw new Error(`still ${status().because}`);
  }
  function commit(image: number, more: object = {}, files = services): void {
    const stacks = [{ name: 'shop', compose: [JSON.stringify({ services: files })] }];
    const aws = { ...spec.aws, image: { id: `ami-0000000${image}` } };
    sim.declare({ spec: { ...spec, ...BACKUPS, aws, stacks, ...more } });
  }
  const isReady = () =>
    status().phase === 'Ready' && world()?.record?.rollout === null && status().stacks?.[0]?.state === 'Healthy';
  commit(1);
  await until(() => isReady() && status().backups?.length && status().backups?.every(({ state }) => state === 'Good'));
  return {
    ...{ sim, ec2, world, status, until, commit, isReady, move },
    machines: () => world()?.machines.map(({ id }) => id as string) ?? [],
    /** Changes the image, and returns the two nodes once the rollout's move has reached the phase. */
    async rollOutUntil(phase: Move['phase']) {
      commit(2);
      await until(() => move()?.phase === phase);
      return { from: move()?.from as MachineId, to: move()?.to as MachineId };
    },
    wait(ms: number): Promise<void> {
      const end = sim.clock.now() + ms;
      return until(() => sim.clock.now() >= end);
    },
  };
}
