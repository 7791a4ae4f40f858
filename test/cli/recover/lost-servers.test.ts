import { describe, expect, it } from 'vitest';
import { dialogOf } from '../../../src/cli/dialog.ts';
import { adoptedRecord } from '../../../src/controller/plan/lifecycle/adoption.ts';
import { proposeNewSwarm, proposeSurvivor } from '../../../src/controller/plan/recovery/propose.ts';
import { ON_SERVER } from '../../../src/model/commands.ts';
import { expand } from '../../../src/model/desired.ts';
import type { UnreachableCause } from '../../../src/model/hosts/unreachable-cause.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { InfrastructureView } from '../../../src/model/observed.ts';
import type { SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import { confirmLost } from '../../../src/operations/recover/confirm-lost.ts';
import { aHostsSpec, hostsSeen } from '../../support/hosts/hosts-world.ts';
import { SOURCE, START } from '../../support/planner/builders.ts';
import { silent } from '../../support/planner/guard-rows.ts';
import { aSituation, FACTS } from '../../support/planner/worlds.ts';
import { createCliHarness } from '../support/cli-context.ts';

const OFF = { kind: 'no-answer' } as const;
/** Of three managers on servers of somebody's own m2 and m3 are silent. */
const desired = expand(aHostsSpec(), SOURCE);
const whole = hostsSeen(desired.spec, ['m1', 'm2', 'm3', 'w1', 'w2']);
const { value: view } = whole.infrastructure as { readonly value: InfrastructureView };
const { value: swarm } = whole.swarm as { readonly value: SwarmView };
const seen = {
  record: adoptedRecord(desired, swarm, FACTS, START),
  infrastructure: {
    ...view,
    machines: view.machines.map((m) => (m.id === 'm2' || m.id === 'm3' ? { ...m, engine: null, silence: OFF } : m)),
  },
  swarm: silent.swarm,
};
const propose = (...gone: readonly string[]) => proposeSurvivor(seen, undefined, false, gone);

it('recovery is refused while servers may come back, and the error names them', () => {
  expect(propose()).toMatchObject({ refusal: expect.stringContaining('m2 is unreachable'), ifLost: ['m2', 'm3'] });
  expect(propose('m2')).toMatchObject({ refusal: expect.stringContaining('m3 is unreachable'), ifLost: ['m2', 'm3'] });
});

it('the operator declares which servers are lost, and the plan does not claim to remove anything from them', () => {
  const proposal = propose('m2', 'm3');
  expect(proposal).toMatchObject({ recovery: { how: 'survivor', survivor: 'm1', removes: ['m2', 'm3'] } });
  const steps = 'steps' in proposal && proposal.steps.join();
  expect(steps).not.toMatch(/removed|deletes/);
  expect(steps).toContain('m1 becomes the only manager');
  expect(steps).toContain('the tasks on it restart');
});

it('a reachable server or a worker cannot be declared lost', () => {
  expect(propose('w1')).toMatchObject({
    refusal: expect.stringContaining('w1 is not one of the other managers of demo'),
  });
  const back = { ...seen, infrastructure: view };
  expect(proposeSurvivor(back, 'm1', false, ['m2'])).toMatchObject({
    refusal: expect.stringContaining('m2 is reachable'),
  });
});

it('when the survivor is lost too, recovery uses a server that was declared lost earlier and is back', () => {
  const machines = view.machines.flatMap((m) => {
    if (m.id === 'm2' || m.id === 'm3') return [];
    return m.id === 'm1' ? { ...m, engine: null, silence: OFF } : m;
  });
  const returned = ['m2', 'm3'].map((id) => ({ id: id as MachineId, as: 'stopped' as const }));
  const lost = returned.map(({ id: machine }) => ({ machine, swarm: swarm.id }));
  const later = { ...seen, record: { ...seen.record, lost }, infrastructure: { ...view, machines, returned } };
  expect(proposeSurvivor(later, undefined, false)).toMatchObject({ ifLost: ['m1'] });
  expect(proposeSurvivor(later, undefined, false, ['m1'])).toMatchObject({
    recovery: { how: 'survivor', survivor: 'm2', removes: ['m1'] },
    steps: expect.arrayContaining([
      expect.stringContaining('skep starts m2, which was declared lost'),
      expect.stringContaining('m3 leaves its old swarm'),
    ]),
  });
  expect(proposeSurvivor(later, 'm3', false, ['m1', 'm2'])).toMatchObject({ recovery: { survivor: 'm3' } });
  const away = { ...later, infrastructure: { ...view, machines } };
  expect(proposeSurvivor(away, undefined, false, ['m1'])).toMatchObject({
    refusal: expect.stringContaining('m2 and m3 may still have an earlier swarm state: start one of them'),
  });
});

it('a swarm whose managers were all declared lost is not reported as never having existed', () => {
  const ids = ['m1', 'm2', 'm3'].map((id) => id as MachineId);
  const record = {
    ...{ ...seen.record, swarmId: null, givenUp: [swarm.id] },
    lost: ids.map((machine) => ({ machine, swarm: swarm.id })),
  };
  const refused = ids.map((id) => ({ id, why: 'it was declared lost (Permission denied)' }));
  const given = {
    record,
    infrastructure: { ...view, machines: [], refused },
    swarm: { ok: true, value: null },
  } as const;
  const said = (at: Parameters<typeof proposeSurvivor>[0]) =>
    (proposeSurvivor(at, undefined, false) as { refusal: string }).refusal;
  expect(said(given)).toContain(
    'skep resumes managing the old swarm if one of m1, m2, m3 returns with it. m1: it was declared lost',
  );
  expect(said({ ...given, record: { ...seen.record, swarmId: null } })).toContain('the cluster never had a swarm');
});

it('recovery never advises removing a server whose disk holds the swarm state', () => {
  const asleep = { version: '28.5.2', swarm: 'inactive', nodeId: null, isManager: false, error: null } as const;
  const machines = seen.infrastructure.machines.map((m) =>
    m.id === 'm1' ? { ...m, engine: { ...asleep, holdsSwarm: true as const } } : m,
  );
  const { refusal } = proposeNewSwarm({ ...seen, infrastructure: { ...view, machines } }) as { refusal: string };
  expect(refusal).toContain(`run on m1: ${ON_SERVER.setSwarmAside()}`);
  expect(refusal).not.toContain('remove its machine');
});

it('with other providers, recovery advises removing the machines instead', () => {
  const { record, machines } = aSituation({ managers: 3 }, { managers: 3 });
  const infrastructure = { ...view, machines: machines.map((m, i) => (i === 0 ? m : { ...m, engine: null })) };
  const proposal = proposeSurvivor({ record, infrastructure, swarm: silent.swarm }, undefined, false, ['m2']);
  expect(proposal).toMatchObject({ refusal: expect.stringContaining('--lost applies only to your own servers') });
});

describe('an unreachable server that may not be lost', () => {
  /** m2 is off, and ssh tells this of m3. */
  const with3 = (silence: UnreachableCause | undefined, detail: string | null = null) => ({
    ...seen,
    infrastructure: {
      ...seen.infrastructure,
      machines: seen.infrastructure.machines.map((m) => {
        if (m.id !== 'm3') return m;
        const { silence: _, ...rest } = m;
        return { ...rest, detail, ...(silence && { silence }) };
      }),
    },
  });

  it.each<[UnreachableCause | undefined, string]>([
    [{ kind: 'login-refused' }, 'restore SSH access to m3'],
    [{ kind: 'host-key-changed' }, 'skep trust demo m3'],
    [{ kind: 'connection-refused' }, 'start sshd on m3'],
    [{ kind: 'no-way', through: 'ops@b' }, 'start ops@b, or set ssh.jump to another server'],
    [{ kind: 'docker-silent' }, 'start Docker on m3'],
    [{ kind: 'ssh-not-started' }, 'fix the ssh error for m3'],
    [undefined, 'restart m3'],
  ])('is never suggested to be declared lost: %j', (silence, cure) => {
    const proposal = proposeSurvivor(with3(silence), undefined, false);
    expect(proposal).toMatchObject({ refusal: expect.stringContaining(cure) });
    expect(proposal).not.toHaveProperty('ifLost');
  });

  it.each<[UnreachableCause['kind'], readonly string[] | null]>([
    ['login-refused', ['m3']],
    ['host-key-changed', ['m3']],
    ['connection-refused', ['m3']],
    ['no-way', null],
    ['docker-silent', null],
    ['ssh-not-started', null],
    ['unclear', null],
    ['no-answer', []],
  ])('needs confirmation by name, or is refused, when declared lost anyway: %s', (kind, doubts) => {
    const proposal = proposeSurvivor(with3({ kind }), undefined, false, ['m2', 'm3']);
    if (doubts === null) expect(proposal).toMatchObject({ refusal: expect.stringContaining('power it off') });
    else expect('doubtfulLosses' in proposal && proposal.doubtfulLosses.map(({ machine }) => machine)).toEqual(doubts);
  });

  it('is diagnosed before any mention of a loss when all servers are unreachable for the same reason', () => {
    const machines = view.machines.map((m) =>
      m.id.startsWith('m') ? { ...m, engine: null, silence: { kind: 'login-refused' } as const } : m,
    );
    const none = { ...seen, infrastructure: { ...view, machines } };
    expect(proposeSurvivor(none, undefined, false, ['m1', 'm2', 'm3'])).toMatchObject({
      refusal: expect.stringMatching(
        /^no manager is reachable: skep cannot log in to m1, m2, m3\. First restore SSH access to m1, m2, m3, .* Only if/,
      ),
    });
  });

  it('is confirmed by typing its name rather than yes, or in advance by a script', async () => {
    const doubts = [{ machine: 'm3' as MachineId, reason: 'skep cannot log in to m3 (Permission denied)' }];
    const answering = async (answer: string | null) => {
      const { context, dir, stderr } = await createCliHarness({ ask: async () => answer });
      return { context: dialogOf({ specs: dir, status: dir, state: dir }, context), stderr };
    };
    for (const no of ['yes', '', null]) {
      const { context } = await answering(no);
      await expect(confirmLost(doubts, undefined, context)).rejects.toThrow('You did not type m3');
    }
    const { context, stderr } = await answering('m3');
    await confirmLost(doubts, undefined, context);
    expect(stderr.text()).toContain('skep cannot log in to m3 (Permission denied)');
    await confirmLost(doubts, 'demo', (await answering(null)).context);
  });
});
