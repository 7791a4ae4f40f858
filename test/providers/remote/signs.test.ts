import { expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { hostConditionsScript } from '../../../src/providers/remote/maintenance/conditions-script.ts';
import { createHostConditionMonitor } from '../../../src/providers/remote/maintenance/host-conditions.ts';
import { NeedsRoot } from '../../../src/providers/remote/ssh/run-script.ts';
import type { Tunnels } from '../../../src/providers/remote/ssh/tunnels.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const MINUTE = 60_000;
const way = { ssh: 'w1', hostKey: null, options: { user: null, identityFile: null, config: null, jump: null } };

/** @param answers of the server, one after the other; the last one for ever */
function aServer(...answers: readonly (string | Error)[]) {
  const clock = createFakeClock();
  const asked: string[] = [];
  const hints: string[] = [];
  let isHeard = true;
  /** The output of the disk checks between two full ones. */
  const disks = { output: 'complete yes\t' as string | Error, count: 0 };
  const answer =
    (as: string) =>
    async (_: unknown, script: string): Promise<string> => {
      if (script !== hostConditionsScript()) {
        disks.count += 1;
        if (disks.output instanceof Error) throw disks.output;
        return disks.output;
      }
      asked.push(as);
      const said = answers[Math.min(asked.length, answers.length) - 1] ?? '';
      if (said instanceof Error) throw said;
      return `${said}disk 100000000 90000000 1\tmemory 100 90\tnow ${Math.round(clock.now() / 1_000)}\t`;
    };
  const tunnels = { run: answer('root'), runAsUser: answer('user') } as unknown as Tunnels;
  const hearing = { notify: (cluster: ClusterName) => void hints.push(cluster), hasSubscribers: () => isHeard };
  const signs = createHostConditionMonitor(tunnels, hearing, clock, new AbortController().signal);
  return {
    asked,
    disks,
    hints,
    /** What a look knows, after so many minutes. */
    async look(minutes = 0, isRetried = false): Promise<readonly string[]> {
      await clock.step(minutes * MINUTE);
      const known = signs.of('prod' as ClusterName, way, isRetried ? clock.now() : 0).map(({ sign }) => sign);
      await clock.step(0);
      return known;
    },
    skipped: () => signs.skipped('prod' as ClusterName, way).map(({ check, reason }) => `${check} ${reason}`),
    nobodyListens: () => {
      isHeard = false;
    },
  };
}

it('an observation does not wait for host checks, and a new result triggers a reconciliation', async () => {
  const { look, hints, asked } = aServer('restarts apt 02:00\t');
  expect(await look()).toEqual([]);
  expect(hints).toEqual(['prod']);
  expect(await look(1)).toEqual(['RebootsByItself']);
  expect(asked).toHaveLength(1);
  expect(await look(15)).toEqual(['RebootsByItself']);
  expect([asked.length, hints.length]).toEqual([2, 1]);
});

it('a host condition clears with the next result, and persists while the server is unreachable', async () => {
  const { look } = aServer('restarts apt 02:00\t', new Error('Connection refused'), '');
  await look();
  expect(await look(15)).toEqual(['RebootsByItself']);
  expect(await look(15)).toEqual(['RebootsByItself']);
  expect(await look(1)).toEqual([]);
});

it('a server with a condition is checked again after five minutes, and any server after a retry', async () => {
  const { look, asked } = aServer('restarts apt 02:00\t', '');
  await look();
  expect([await look(4), asked.length]).toEqual([['RebootsByItself'], 1]);
  expect([await look(1), asked.length]).toEqual([['RebootsByItself'], 2]);
  expect([await look(5), asked.length]).toEqual([[], 2]);
  expect([await look(1, true), asked.length]).toEqual([[], 3]);
});

it('low memory is reported only after two checks', async () => {
  const { look } = aServer('memory 100 3\t', 'memory 100 2\t');
  await look();
  expect(await look(15)).toEqual([]);
  expect(await look(1)).toEqual(['MemoryLow']);
});

it('a user without root access tries sudo once, and then runs the unprivileged checks', async () => {
  const { look, asked } = aServer(new NeedsRoot('a password is required'), 'restarts apt 02:00\t');
  await look();
  expect(await look(15)).toEqual(['RebootsByItself']);
  expect(asked).toEqual(['root', 'user', 'user']);
});

it('a one-shot command runs no host checks', async () => {
  const { look, asked, nobodyListens } = aServer('restarts apt 02:00\t');
  nobodyListens();
  await look();
  expect(asked).toEqual([]);
});

it('every check is reported as skipped when the script fails, and is retried after five minutes', async () => {
  const { look, skipped, hints } = aServer(new Error('no response within 120 s'), 'unknown certificate not-root\t');
  await look();
  expect([skipped(), hints]).toEqual([expect.arrayContaining(['disk no-result', 'clock no-result']), ['prod']]);
  await look(5);
  expect([skipped(), hints.length]).toEqual([['certificate not-root'], 2]);
});

it('the disks are read every minute, and their conditions come and go without a full check', async () => {
  const { look, disks, asked, hints } = aServer('restarts apt 02:00\t');
  await look();
  disks.output = 'disk 100000000 1000 1\treadonly /\tcomplete yes\t';
  await look(1);
  expect([await look(0.5), disks.count]).toEqual([['RebootsByItself', 'DiskFull', 'DiskReadOnly'], 1]);
  disks.output = 'complete yes\t';
  await look(0.5);
  expect([await look(), asked.length, hints.length]).toEqual([['RebootsByItself'], 1, 3]);
});

it.each([new Error('Connection reset by peer'), 'complete \t', ''])(
  'a server whose disk check gives %o twice is a problem, and keeps its conditions',
  async (failure) => {
    const { look, disks } = aServer('readonly /\t');
    await look();
    disks.output = failure;
    await look(1);
    expect(await look(1)).toEqual(['DiskReadOnly']);
    expect(await look()).toEqual(['DiskReadOnly', 'HostChecksFail']);
    disks.output = 'complete yes\t';
    await look(1);
    expect(await look()).toEqual([]);
  },
);
