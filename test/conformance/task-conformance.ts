import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { MachineId } from '../../src/model/ids.ts';
import { diagnose } from '../../src/model/service/diagnosis.ts';
import type { Member, ServiceView } from '../../src/model/swarm/swarm-view.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import {
  grow,
  type MakeSubject,
  machinesOf,
  must,
  requestFor,
  type Subject,
  signal,
  type TaskExit,
  TEST_LIMIT_MS,
  whenUp,
} from './subject.ts';

const TASK_LIMIT_MS = 45_000;
const NETWORKS = { addressPools: ['10.201.0.0/16'], subnetSize: 25, dataPathPort: 4790 };
const OPTIONS = { taskHistoryLimit: 3, dispatcherHeartbeatMs: 4_000, certExpiryMs: 30 * 86_400_000 };

/** How a swarm reports tasks that stop. The cases share a swarm of one node. */
export function taskConformance(name: string, makeSubject: MakeSubject): void {
  describe(`tasks of ${name}`, { timeout: TEST_LIMIT_MS }, () => {
    let subject: Subject;
    let ref: ClusterRef;
    let machine: MachineId;

    const observe = async () =>
      must(await subject.provider.swarm.observe(ref, await machinesOf(subject.provider, ref), signal));

    async function expectAfter(exit: TaskExit, check: (service: ServiceView | undefined) => void): Promise<void> {
      const service = `exits_${exit.replaceAll(' ', '-')}`;
      await subject.deployExitingService(ref, machine, service, exit);
      await subject.eventually(
        async () => check((await observe())?.services.find((other) => other.name === service)),
        TASK_LIMIT_MS,
      );
    }

    beforeAll(async () => {
      subject = await makeSubject();
      ref = subject.ref('tasks');
      const request = requestFor(ref, 'aaa1');
      machine = request.id;
      must(await subject.provider.infrastructure.ensure(ref, { forwardTo: [] }, signal));
      must(await grow(subject.provider, ref, [request]));
      await whenUp(subject, ref, [machine]);
      must(await subject.provider.swarm.init(ref, machine, { ...NETWORKS, ...OPTIONS }, signal));
      await subject.eventually(async () => {
        const [member] = (await observe())?.members ?? [];
        const active = { availability: 'active', labels: {} } as const;
        must(await subject.provider.swarm.setNode(ref, machine, member as Member, active, signal));
      }, TASK_LIMIT_MS);
    }, TEST_LIMIT_MS);
    afterAll(() => subject.cleanup(), TEST_LIMIT_MS);

    describe.each([
      ['a Docker job', false],
      ['a service labelled as one-shot', true],
    ])('of %s', (_, isLabelled) => {
      it.each(['running', 'complete', 'failed'] as const)('give it the state %s', async (state) => {
        const name = `jobs_${state}-${isLabelled}`;
        await subject.deployJob(ref, machine, { name, isLabelled, state });
        await subject.eventually(async () => {
          const { services = [], tasks = [] } = (await observe()) ?? {};
          const service = services.find((other) => other.name === name);
          const isRunning = tasks.some((task) => task.serviceId === service?.id && task.state === 'running');
          expect(isRunning).toBe(state === 'running');
          expect(service?.deployment?.job).toEqual({
            state,
            ...(state === 'failed' && { why: 'task: non-zero exit (1)' }),
            ...(isLabelled && { isService: true }),
          });
        }, TASK_LIMIT_MS);
      });
    });

    // Docker sets the health status of every stopped container to `unhealthy`, even if no probe ever ran.
    it.each([
      ['crash', 'Crashed'],
      ['failed health check', 'HealthCheckFailed'],
    ] as const)('with a health check are diagnosed after a %s as %s', (exit, reason) =>
      expectAfter(exit, (service) => expect(service?.failure && diagnose(service.failure, []).reason).toBe(reason)),
    );

    it('with a health check have completed if they exit with 0 before it fails', () =>
      expectAfter('success', (service) => {
        expect(service?.deployment).toMatchObject({ done: 1 });
        expect(service?.deployment?.error).toBeUndefined();
      }));

    // The outages of the drill in test/real/outages.test.ts. They start together, to save time.
    describe('after a bad update', () => {
      const CASES = [
        { name: 'exits', update: 'command that exits', reason: 'Crashed', isUpdating: false },
        { name: 'nomount', update: 'missing mount', reason: 'MountFailed', isUpdating: false },
        { name: 'typo', update: 'unmet constraint', reason: 'ConstraintUnsatisfied', isUpdating: true },
        { name: 'portclash', update: 'used host port', reason: 'PortInUse', isUpdating: true },
      ] as const;
      const everywhere = { name: 'everywhere', isGlobal: true };

      async function stateOf(name: string) {
        const swarm = await observe();
        const { id, failure, updating } = swarm?.services.find((service) => service.name === name) ?? {};
        const tasks = swarm?.tasks.filter(({ serviceId }) => serviceId === id) ?? [];
        return {
          running: tasks.filter(({ state }) => state === 'running').length,
          desired: tasks.filter(({ desired }) => desired !== 'shutdown').length,
          reason: failure && diagnose(failure, swarm?.members ?? []).reason,
          isUpdating: updating,
        };
      }
      const expectState = (name: string, state: object) =>
        subject.eventually(async () => expect(await stateOf(name)).toMatchObject(state), TASK_LIMIT_MS);

      beforeAll(async () => {
        const services = [...CASES, everywhere, { name: 'listener', hostPort: 9000 }];
        for (const service of services) await subject.deployPlainService(ref, machine, service);
        for (const { name } of services) await expectState(name, { running: 1, isUpdating: false });
        for (const service of CASES) await subject.breakService(ref, machine, service, service.update);
        await subject.breakService(ref, machine, everywhere, 'unmet constraint');
      }, TEST_LIMIT_MS);

      it.each(CASES)('are stopped although their successors cannot run: $update', ({ name, reason, isUpdating }) =>
        expectState(name, { running: 0, reason, isUpdating }),
      );

      it('of a global service are neither wanted nor failing once no node is eligible', () =>
        expectState(everywhere.name, { running: 0, desired: 0, reason: undefined }));
    });
  });
}
