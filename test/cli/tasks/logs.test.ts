import { describe, expect, it, vi } from 'vitest';
import { formatUtcTime } from '../../../src/model/iso-time.ts';
import { NOW } from '../support/cli-context.ts';
import { aNode, aStatus, put, putStatus } from '../support/status-builder.ts';
import { aCluster } from './a-cluster.ts';

/** Prints two lines, the last without a newline, and a warning. `$task` is the last argument. */
const PRINT = 'for task; do :; done; printf "one\\ntwo of $task"; echo warning >&2; exit 0';

const exited = (name: string, created: number) => ({ name, state: 'exited', created }) as const;

describe('skep logs', () => {
  it('does not load the whole provider if a connector reaches the nodes', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.a' }] });
    const provider = () => Promise.reject(new Error('the provider was loaded'));
    Object.assign(harness.context, { connector: harness.context.provider, provider });
    expect(await harness.run('logs', 'demo', 'shop_web')).toBe(7);
  });

  it('shows every replica in slot order, and prefixes each line with its task and node', async () => {
    const w1 = [{ name: 'shop_web.10.abcdefghijklmnopqrstuvwxy' }, { name: 'shop_web.1.a' }];
    const harness = await aCluster({ w1, w2: [exited('shop_web.2.b', 1)] }, ['w1']);
    await harness.clientRuns(PRINT);
    expect(await harness.run('logs', 'demo', 'shop_web')).toBe(0);
    expect(harness.stdout.text().split('\n')).toEqual([
      'shop_web.1.a@w1             | one',
      'shop_web.1.a@w1             | two of shop_web.1.a',
      'shop_web.2.b@w2             | one',
      'shop_web.2.b@w2             | two of shop_web.2.b',
      'shop_web.10.abcdefghijkl@w1 | one',
      'shop_web.10.abcdefghijkl@w1 | two of shop_web.10.abcdefghijklmnopqrstuvwxy',
      '',
    ]);
    expect(harness.stderr.text()).toContain('shop_web.2.b@w2             | warning\n');
  });

  it('follows all replicas at once, and fails if one client fails', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.a' }], w2: [{ name: 'shop_web.2.b' }] }, ['w1', 'w2']);
    await harness.clientRuns(
      'until [ "$(wc -l <"$NOTES/calls")" = 2 ]; do sleep 0.05; done; [ "$3" = shop_web.2.b ] || exit 0',
    );
    expect(await harness.run('logs', 'demo', 'shop_web', '--follow')).toBe(7);
  });

  it("shows a replica's running task, or else its last one, with docker's options", async () => {
    const w3 = [{ name: 'shop_web.2.c' }, exited('shop_web.2.d', 9)];
    const harness = await aCluster({ w1: [exited('shop_web.1.a', 1)], w2: [exited('shop_web.1.b', 2)], w3 }, ['w1']);
    await harness.run('logs', 'demo', 'shop_web.1', '--follow', '-n', '5');
    await harness.run('logs', 'demo', 'shop_web.2');
    await harness.run('logs', 'demo', 'shop_web.2', '--previous');
    await harness.run('logs', 'demo', 'shop_web', '--node', 'w1');
    expect(await harness.calls()).toBe(
      'logs --follow --tail=5 shop_web.1.b\nlogs shop_web.2.c\nlogs shop_web.2.d\nlogs shop_web.1.a\n',
    );
  });

  it('skips a container that has not started, and fails if there is no other', async () => {
    const waiting = { name: 'shop_web.1.next', state: 'created', created: 2 } as const;
    const looping = await aCluster({ w1: [waiting, exited('shop_web.1.failed', 1)] });
    await looping.run('logs', 'demo', 'shop_web');
    expect(await looping.calls()).toBe('logs shop_web.1.failed\n');
    const never = await aCluster({ w1: [waiting] });
    expect(await never.run('logs', 'demo', 'shop_web')).toBe(1);
    expect(never.stderr.text()).toContain('shop_web has no running or exited task.');
  });

  it('reads from a node that the swarm reports as down, unless its task has been replaced', async () => {
    const alone = await aCluster({ w1: [{ name: 'shop_web.1.old' }], w2: [] }, ['w1'], ['w1']);
    await alone.run('logs', 'demo', 'shop_web');
    expect(await alone.calls()).toBe('logs shop_web.1.old\n');
    const both = { w1: [{ name: 'shop_web.1.old' }], w2: [{ name: 'shop_web.1.new' }] };
    const harness = await aCluster(both, ['w1', 'w2'], ['w1']);
    await harness.run('logs', 'demo', 'shop_web');
    expect(harness.reached).not.toContain('w1');
    await harness.run('logs', 'demo', 'shop_web', '--node', 'w1');
    expect(await harness.calls()).toBe('logs shop_web.1.new\nlogs shop_web.1.old\n');
  });

  it('shows the reachable replicas and fails when the node of another one is unreachable', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.a' }], w2: null }, ['w1', 'w2']);
    await harness.clientRuns('exit 0');
    expect(await harness.run('logs', 'demo', 'shop_web')).toBe(1);
    expect(await harness.calls()).toBe('logs shop_web.1.a\n');
    expect(harness.stderr.text()).toContain('The logs of shop_web may be incomplete: w2 is unreachable');
    expect(await harness.run('logs', 'demo', 'shop_web.1')).toBe(0);
  });

  it('ignores an unreachable node when all replicas were found elsewhere', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.a' }], w2: null }, ['w1']);
    await harness.clientRuns('exit 0');
    expect([await harness.run('logs', 'demo', 'shop_web'), harness.stderr.text()]).toEqual([0, '']);
  });
});

describe('skep logs --follow', () => {
  /** Follows a container until its file exists. */
  const FOLLOW = 'for task; do :; done; until [ -e "$NOTES/$task" ]; do sleep 0.02; done; exit 0';
  const waitFor = (check: () => unknown) => vi.waitFor(check, 20_000);

  async function following() {
    const w1: { name: string; state?: 'exited'; created: number }[] = [
      exited('shop_web.1.older', 1),
      { name: 'shop_web.1.a', created: 2 },
    ];
    const w2: typeof w1 = [];
    const harness = await aCluster({ w1, w2 }, ['w1']);
    await harness.clientRuns(FOLLOW);
    const code = harness.run('logs', 'demo', 'shop_web', '--follow', '--tail', '5');
    const isFollowed = (name: string) => waitFor(async () => expect(await harness.calls()).toContain(name));
    await isFollowed('shop_web.1.a');
    async function stop(name: string): Promise<void> {
      for (const task of [...w1, ...w2]) if (task.name === name) task.state = 'exited';
      await put(harness.dir, name, '');
    }
    return { ...harness, interrupt: () => harness.stop.abort(), w2, code, isFollowed, stop };
  }

  it('adds the tasks of releases on any node, from their first lines, until the service is removed', async () => {
    const { w2, code, isFollowed, stop, calls, stderr, dir } = await following();
    w2.push({ name: 'shop_web.1.b', created: 3 });
    await isFollowed('shop_web.1.b');
    for (const name of ['shop_web.1.a', 'shop_web.1.b']) await stop(name);
    await waitFor(() => expect(stderr.text()).toContain('Waiting for a new one'));
    w2.push({ name: 'shop_web.1.c', created: 4 });
    await isFollowed('shop_web.1.c');
    await stop('shop_web.1.c');
    await putStatus(dir, aStatus('demo', { nodes: [aNode('w1'), aNode('w2')], services: [] }));
    expect([await code, await calls()]).toEqual([
      0,
      'logs --follow --tail=5 shop_web.1.a\nlogs --follow shop_web.1.b\nlogs --follow shop_web.1.c\n',
    ]);
    expect(stderr.text()).toContain('shop_web was removed.');
  });

  it('exits with 130 if it is interrupted between two tasks', async () => {
    const { code, stop, stderr, interrupt } = await following();
    await stop('shop_web.1.a');
    await waitFor(() => expect(stderr.text()).toContain('Waiting for a new one'));
    interrupt();
    expect(await code).toBe(130);
  });

  it.each([
    ['job', { job: true, declared: 1 }],
    ['script', { declared: 0 }],
  ] as const)('ends for a finished %s', async (_, fields) => {
    const harness = await aCluster({ w1: [exited('shop_web.1.a', 1)] });
    const services = [{ name: 'shop_web', running: 0, ...fields }];
    await putStatus(harness.dir, aStatus('demo', { nodes: [aNode('w1')], services }));
    await harness.clientRuns('exit 0');
    expect(await harness.run('logs', 'demo', 'shop_web', '--follow')).toBe(0);
  });

  it('ends for a script that has failed, which Docker does not restart', async () => {
    const harness = await aCluster({ w1: [exited('shop_web.1.a', 1)] });
    const cause = { reason: 'Crashed', message: 'exited with 1', nextStep: 'read its log' } as const;
    const services = [{ name: 'shop_web', running: 0, declared: 1, cause }];
    await putStatus(harness.dir, aStatus('demo', { nodes: [aNode('w1')], services }));
    await harness.clientRuns('exit 0');
    expect(await harness.run('logs', 'demo', 'shop_web', '--follow')).toBe(0);
    expect(harness.stderr.text()).toContain('shop_web has failed, and no new task has started');
  });
});

describe('skep logs with a time range', () => {
  const HOUR = 3_600;
  /** The container with the ID 2 has the lines 21 and 23 on stdout, and 22 on stderr. */
  const NUMBERS = `for task; do :; done; n=\${task##*.}
for i in 1 2 3; do case "$*" in *--timestamps*) time="2027-01-01T00:00:$n$i.000000000Z " ;; esac; echo "$time$n$i" >&$((2 - i % 2)); done; exit 0`;
  const ago = (hours: number) => NOW / 1_000 - hours * HOUR;

  async function logs(line: string, w3: Parameters<typeof aCluster>[0][string] = [], script = NUMBERS) {
    const w1 = [{ name: 'shop_web.1.3', created: ago(1) }, exited('shop_web.1.1', ago(3))];
    const harness = await aCluster({ w1, w2: [exited('shop_web.1.2', ago(2))], w3 }, ['w1'], ['w2']);
    await harness.clientRuns(script);
    const code = await harness.run('logs', 'demo', 'shop_web', ...line.split(' '));
    return {
      code,
      calls: (await harness.calls()).trim().split('\n'),
      stdout: harness.stdout.text(),
      stderr: harness.stderr.text(),
    };
  }

  it('takes days, and refuses a word before it reads any container', async () => {
    expect((await logs('--since 2d --until 1d12h')).calls[0]).toBe('logs --since=48h --until=24h12h shop_web.1.1');
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.a' }] });
    expect(await harness.run('logs', 'demo', 'shop_web', '--since', 'yesterday')).toBe(2);
    expect([harness.reached, harness.stderr.text()]).toEqual([[], expect.stringContaining('such as 42m, 3h or 2d')]);
  });

  it('reads the containers of all nodes in order, and follows only the last', async () => {
    const { calls } = await logs('--since 2h --follow', [], 'exit 0');
    expect(calls).toEqual([
      'logs --since=2h shop_web.1.1',
      'logs --since=2h shop_web.1.2',
      'logs --follow --since=2h shop_web.1.3',
    ]);
  });

  it('starts with the running task if it has outlived a failed update', async () => {
    const harness = await aCluster({
      w1: [exited('shop_web.1.failed', ago(1)), { name: 'shop_web.1.old', created: ago(9) }],
    });
    await harness.clientRuns('exit 0');
    await harness.run('logs', 'demo', 'shop_web', '--since', '2h');
    expect(await harness.calls()).toBe('logs --since=2h shop_web.1.old\nlogs --since=2h shop_web.1.failed\n');
    expect(harness.stderr.text()).toBe('');
  });

  it('reads only the last container that exited with --previous', async () => {
    expect((await logs('--since 9h --previous', [], 'exit 0')).calls).toEqual(['logs --since=9h shop_web.1.2']);
  });

  it('counts --tail for the whole replica, which gets no prefix', async () => {
    expect(await logs('--since 2h --tail 4')).toMatchObject({ code: 0, stdout: '23\n31\n33\n', stderr: '32\n' });
    expect(await logs('--since 2h --tail 0')).toMatchObject({ code: 0, stdout: '', stderr: '' });
  });

  it('applies --tail after --until', async () => {
    const { calls, stdout } = await logs('--until 1m --tail 1 --timestamps');
    expect([calls[0], stdout]).toEqual([
      'logs --timestamps --until=1m shop_web.1.1',
      '2027-01-01T00:00:33.000000000Z 33\n',
    ]);
  });

  it('prefixes several replicas, and prints no line twice before it follows', async () => {
    const { stdout } = await logs('--since 2h --tail 4 --follow', [{ name: 'shop_web.2.4' }]);
    expect(stdout.split('\n').filter((line) => line.startsWith('shop_web.1'))).toEqual([
      'shop_web.1.2@w2 | 23',
      'shop_web.1.3@w1 | 31',
      'shop_web.1.3@w1 | 33',
    ]);
  });

  it.each([
    ['--since 2h59m', false],
    ['--since 3h1m', true],
    ['--until 1h', true],
    ['--since 2020-01-01', true],
    [`--since ${new Date(NOW).toISOString()}`, false],
    [`--since ${ago(2)}`, false],
  ])('with %s says that older lines are gone: %s', async (line, isReported) => {
    const { code, stderr } = await logs(line, [], 'exit 0');
    expect([code, stderr.includes(formatUtcTime(ago(3) * 1_000))]).toEqual([0, isReported]);
  });

  it.each([
    ['--since 4h', 5, true],
    ['--since 4h', 2.01, false],
    ['--since 1h', 5, false],
    ['--until 6h', 5, false],
  ])(
    'with %s, and an exit %s hours ago, reports a deleted container in between: %s',
    async (line, hours, isReported) => {
      const old = { ...exited('shop_web.1.old', ago(9)), exited: ago(hours) };
      const harness = await aCluster({ w1: [{ name: 'shop_web.1.new', created: ago(2) }, old] });
      await harness.clientRuns('exit 0');
      expect(await harness.run('logs', 'demo', 'shop_web', ...line.split(' '))).toBe(0);
      const gap = `between ${formatUtcTime(ago(hours) * 1_000)} and ${formatUtcTime(ago(2) * 1_000)}`;
      expect(harness.stderr.text().includes(gap)).toBe(isReported);
    },
  );

  it('does not call lines deleted while a node that may have them is unreachable', async () => {
    expect(await logs('--since 9h', null, 'exit 0')).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^.*may be incomplete: w3.*\n$/),
    });
  });

  it('fails with the error of a container that Docker has just removed', async () => {
    const script = `case "$*" in *.1.1) echo 'No such container' >&2; exit 1 ;; esac; ${NUMBERS}`;
    expect(await logs('--since 2h --tail 1', [], script)).toMatchObject({
      code: 1,
      stdout: '33\n',
      stderr: 'No such container\n',
    });
  });
});
