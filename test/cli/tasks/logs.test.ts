import { describe, expect, it } from 'vitest';
import { aCluster } from './a-cluster.ts';

/** Prints two lines, the last without a newline, and a warning. `$task` is the last argument. */
const PRINT = 'for task; do :; done; printf "one\\ntwo of $task"; echo warning >&2; exit 0';

const exited = (name: string, created: number) => ({ name, state: 'exited', created }) as const;

describe('skep logs', () => {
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
    await harness.run('logs', 'demo', 'shop_web.1', '--follow', '-n', '5', '--since', '42m');
    await harness.run('logs', 'demo', 'shop_web.2');
    await harness.run('logs', 'demo', 'shop_web.2', '--previous');
    await harness.run('logs', 'demo', 'shop_web', '--node', 'w1');
    expect(await harness.calls()).toBe(
      'logs --follow --since=42m --tail=5 shop_web.1.b\nlogs shop_web.2.c\nlogs shop_web.2.d\nlogs shop_web.1.a\n',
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
