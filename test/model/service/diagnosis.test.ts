import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/model/ids.ts';
import { diagnose } from '../../../src/model/service/diagnosis.ts';
import { failingTaskOf } from '../../../src/model/service/failure.ts';
import { idleCauseOf } from '../../../src/model/service/idle-cause.ts';
import type { TaskDetail } from '../../../src/model/service/inspection.ts';
import { logHintOf } from '../../../src/model/service/log-hints.ts';
import type { Member } from '../../../src/model/swarm/swarm-view.ts';
import { aMember, anInspection, aTask, CRASHED } from './support.ts';

const NODES = [aMember('w1', { labels: { ssd: 'yes' } }), aMember('w2', { availability: 'drain' })];
const pending = (reason: string, ...constraints: string[]) => ({
  state: 'pending',
  error: `no suitable node (${reason})`,
  constraints,
});
const notStarted = (error: string) => ({ state: 'failed', error });
const UNSATISFIED = 'scheduling constraints not satisfied on 2 nodes';

describe('the diagnosis', () => {
  it.each<[Partial<TaskDetail>, string, string]>([
    [
      { ...CRASHED, exitCode: 137, oomKilled: true, memoryLimitBytes: 1.5 * 2 ** 30 },
      'OutOfMemory',
      'limit of 1.5 GiB',
    ],
    [{ ...CRASHED, exitCode: 137, oomKilled: true }, 'OutOfMemory', 'its node ran out of memory'],
    [{ ...CRASHED, exitCode: 137, memoryLimitBytes: 2 ** 26 }, 'Killed', 'memory limit of 64 MiB'],
    [{ ...CRASHED, exitCode: 0, unhealthy: true }, 'HealthCheckFailed', 'start_period'],
    [{ ...CRASHED, exitCode: 139 }, 'Crashed', 'code 139 (SIGSEGV)'],
    [{ ...CRASHED, exitCode: 255 }, 'Crashed', 'code 255, or its node was restarted'],
    [{ state: 'complete', exitCode: 0 }, 'Exited', 'foreground'],
    [notStarted('pull access denied for web, repository does not exist'), 'ImageUnavailable', 'web:1'],
    [
      {
        ...notStarted('failed to resolve reference: connection refused'),
        image: `127.0.0.1:0/a/amd64:${'0'.repeat(16)}`,
      },
      'ImageUnavailable',
      'w1 lacks the built image',
    ],
    [
      notStarted('failed to resolve reference "r.io/web:1": dial tcp: lookup r.io: no such host'),
      'RegistryUnreachable',
      'DNS',
    ],
    [
      notStarted('failed to bind host port for 0.0.0.0:443:172.18.0.3:8443/tcp: address already in use'),
      'PortInUse',
      'port 443 is already in use on w1',
    ],
    [
      notStarted('Error starting userland proxy: listen tcp6 [::]:53: bind: address already in use'),
      'PortInUse',
      'port 53 ',
    ],
    [
      notStarted('invalid mount config for type "bind": bind source path does not exist: /srv/x'),
      'MountFailed',
      '/srv/x',
    ],
    [notStarted('invalid mount target, must be an absolute path: o:/o'), 'MountFailed', 'o:/o'],
    [
      notStarted('OCI runtime create failed: exec: "serv": executable file not found in $PATH'),
      'CommandNotFound',
      '"serv"',
    ],
    [notStarted('No such container: web.1.n5xp215uj8rk'), 'Killed', 'disappeared from w1'],
    [notStarted('failed to read config content: Canceled: context canceled'), 'StartFailed', 'retry it unchanged'],
    [notStarted('starting container failed: Canceled: context canceled'), 'StartFailed', 'canceled its own start'],
    [notStarted('network sandbox join failed'), 'StartFailed', 'network sandbox join failed'],
    [pending('host-mode port already in use on 2 nodes'), 'PortInUse', 'another task'],
    [pending('insufficient resources on 2 nodes'), 'InsufficientResources', 'reservations'],
    [
      { state: 'failed', error: 'mkdir /var/lib/docker/x: no space left on device' },
      'StartFailed',
      'free up disk space',
    ],
    [pending('1 node not available for new tasks', 'node.hostname==w1'), 'Unschedulable', 'although w1 is ready'],
    [pending('max replicas per node limit exceed'), 'Unschedulable', 'max_replicas_per_node'],
    [
      pending(UNSATISFIED, 'node.role==worker', 'node.hostname==w9'),
      'ConstraintUnsatisfied',
      "constraint node.hostname==w9; if the service has data on w9, follow the stack's advice; otherwise correct",
    ],
    [pending(UNSATISFIED, 'node.hostname==nowhere/awaiting-restore'), 'ConstraintUnsatisfied', 'until it has its data'],
    [
      pending(UNSATISFIED, 'node.labels.ssd==yes', 'node.hostname==w2'),
      'ConstraintUnsatisfied',
      'ssd==yes and node.hostname==w2',
    ],
    [
      pending(`1 node not available for new tasks; ${UNSATISFIED}`, 'node.hostname==w2'),
      'Unschedulable',
      'w2 is ready and active',
    ],
  ])('of %j is %s', (task, reason, text) => {
    const cause = diagnose(aTask(1, task), NODES);
    expect(cause.reason).toBe(reason);
    expect(`${cause.message}; ${cause.nextStep}`).toContain(text);
  });

  const frames = (frame: string): string[] => Array(30).fill(frame);
  const RETRYING = 'waiting for db: connection refused, retrying';
  it.each<[string, string | undefined, readonly string[], readonly string[]]>([
    ['after an old warning', 'FATAL: SECRET_KEY_BASE is not set', [RETRYING, 'connected to db'], []],
    ['directly after a warning', 'FATAL: SECRET_KEY_BASE is not set', [RETRYING], []],
    ['after an old error', 'error: exiting', ['error: connection refused', 'connected to db'], []],
    ['before the program gives up', RETRYING, [], ['FATAL: giving up']],
    ['before npm reports the exit', 'Error: no config', [], ['npm error code 1', 'npm error command failed']],
    ['in Node.js', 'TypeError: a is not a function', [], frames('    at Object.error (/app/error.js:1:2)')],
    [
      'in Java',
      'Caused by: java.net.ConnectException: Connection refused',
      ['Exception in thread "main" java.lang.IllegalStateException'],
      [...frames('    at org.shop.error.Handler.run(Handler.java:7)'), '    ... 12 more'],
    ],
    ['in Python', "KeyError: 'URL'", ['  File "/app/error.py", line 3, in <module>'], []],
    ['in Ruby', "app.rb:3:in 'Kernel#fetch': no key (KeyError)", [], frames("    from /app/error.rb:9:in 'Shop#run'")],
    [
      'in Go',
      'panic: assignment to entry in nil map',
      [],
      [
        'goroutine 1 [running]:',
        'panic({0x45, 0xc0})',
        ...frames('main.(*Shop).Error(0xc0)'),
        '    /app/error.go:12 +0x1d',
      ],
    ],
    ['that the program overcame', undefined, [RETRYING, 'connected to db'], []],
    ['that is long past', undefined, ['error: cache miss'], frames('GET / 200')],
  ])('quotes the right error of a log, for an error %s', (_, line, before, after) =>
    expect(logHintOf([...before, ...(line ? [line] : []), ...after])?.line).toBe(line),
  );

  it('prefers a well-known error in the log to the announcement of the exit', () => {
    expect(logHintOf(["Access denied for user 'shop'", 'error: exiting'])).toMatchObject({
      line: "Access denied for user 'shop'",
    });
    expect(logHintOf(['panic: nil map', 'bye'])).toEqual({ line: 'panic: nil map', meaning: null, nextStep: null });
    expect(logHintOf(['0 errors so far', 'bye'])).toBeNull();
  });
});

describe('a service without a running or a failed task', () => {
  it('waits for its health check if a task has been starting for a while', () => {
    const starting = anInspection([aTask(1, { state: 'starting', changedAt: 0 })]);
    expect([idleCauseOf(starting, 5_000), idleCauseOf(starting, 60_000)?.reason]).toEqual([null, 'HealthCheckFailed']);
  });

  it('has exited if it publishes a port, and is otherwise complete', () => {
    const tasks = [aTask(1, { desired: 'shutdown', state: 'complete', exitCode: 0 })];
    const causeWith = (ports: string[]) => idleCauseOf(anInspection(tasks, { restart: 'on-failure', ports }), 0);
    expect([causeWith([]), causeWith(['80/tcp'])?.message]).toEqual([null, expect.stringContaining('on-failure')]);
  });

  it('has no eligible node if it is global', () => {
    const typo = anInspection([], { mode: 'global', replicas: null, constraints: ['node.labels.typo==x'] });
    expect(idleCauseOf(typo, 0)?.message).toContain('node.labels.typo==x');
  });
});

describe('the failing task', () => {
  const WAITING = { desired: 'ready', state: 'ready' };
  const idOf = (...args: Parameters<typeof failingTaskOf>) => failingTaskOf(...args)?.id;

  it('is the last failure of a replica that is not running', () =>
    expect(idOf(anInspection([aTask(1, CRASHED), aTask(2, CRASHED), aTask(3, WAITING)]))).toBe('t2'));

  it("is the same version's crash, and not a later start that Docker 29 has canceled", () => {
    const error = 'failed to read config content: rpc error: code = Canceled desc = context canceled';
    const later = [aTask(2, { state: 'rejected', desired: 'shutdown', error }), aTask(3, WAITING)];
    expect(idOf(anInspection([aTask(1, CRASHED), ...later]))).toBe('t1');
    expect(idOf(anInspection([aTask(1, { ...CRASHED, isCurrentSpec: false }), ...later]))).toBe('t2');
  });

  it('is none while a task waits for the host-mode port of a predecessor that is stopping', () => {
    const blocked = aTask(2, pending('host-mode port already in use on 1 node'));
    expect(idOf(anInspection([aTask(1, { desired: 'shutdown' }), blocked]))).toBeUndefined();
    expect(idOf(anInspection([aTask(1), blocked]))).toBe('t2');
    expect(idOf(anInspection([aTask(1, { desired: 'shutdown', state: 'shutdown' }), blocked]))).toBe('t2');
    expect(idOf(anInspection([aTask(1, { desired: 'shutdown', node: 'lost' }), blocked]))).toBe('t2');
  });

  it('is none once the replica has recovered, or while a later task is being replaced', () => {
    expect(idOf(anInspection([aTask(1, CRASHED), aTask(2)]), 3)).toBeUndefined();
    const drained = aTask(2, { desired: 'shutdown', state: 'shutdown' });
    expect(idOf(anInspection([aTask(1, CRASHED), drained, aTask(3, WAITING)]))).toBeUndefined();
  });

  it('is none while a new version starts, or after scaling down', () => {
    expect(idOf(anInspection([aTask(1, { ...CRASHED, isCurrentSpec: false }), aTask(2, WAITING)]))).toBeUndefined();
    expect(idOf(anInspection([aTask(1, CRASHED)], { replicas: 0 }))).toBeUndefined();
    expect(idOf(anInspection([aTask(1), aTask(2, { ...CRASHED, name: 'web.2', desired: 'remove' })]))).toBeUndefined();
  });

  it('is found in a crash loop while the newest task runs, for two minutes', () => {
    const looping = anInspection([aTask(1_000, CRASHED), aTask(9_000, CRASHED), aTask(17_000)]);
    expect([idOf(looping, 18_000), idOf(looping, 200_000)]).toEqual(['t9000', undefined]);
  });

  it('is a task that was lost in a reboot only if it is not replaced, or if its replacement is lost too', () => {
    const lost = { ...CRASHED, exitCode: null, error: 'No such container: web.1.n5xp215uj8rk' };
    const idAfter = (...tasks: TaskDetail[]) => idOf(anInspection([aTask(1, lost), ...tasks]), 10);
    expect([idAfter(), idAfter(aTask(2, lost), aTask(3, WAITING))]).toEqual(['t1', 't2']);
    expect([idAfter(aTask(2, WAITING)), idAfter(aTask(2, lost), aTask(3))]).toEqual([undefined, undefined]);
  });

  it('is a task with the exit code of a reboot only if it is not replaced, or soon follows a crash of its version', () => {
    const lost = { ...CRASHED, exitCode: 255 };
    const idAfter = (...earlier: TaskDetail[]) =>
      idOf(anInspection([...earlier, aTask(200_000, lost), aTask(200_001, WAITING)]));
    const ofOtherVersion = aTask(190_000, { ...CRASHED, isCurrentSpec: false });
    expect([idAfter(), idAfter(ofOtherVersion), idAfter(aTask(1, lost))]).toEqual([undefined, undefined, undefined]);
    expect([idAfter(aTask(190_000, lost)), idOf(anInspection([aTask(1, lost)]))]).toEqual(['t200000', 't1']);
  });

  it('is the failed task of a start-first update while the previous version keeps running', () =>
    expect(idOf(anInspection([aTask(1, { isCurrentSpec: false }), aTask(2, CRASHED)], { replicas: 1 }))).toBe('t2'));

  it('is not the history of a slot that a scale-down has removed', () => {
    const tasks = [aTask(1, CRASHED), aTask(2, { name: 'web.2' })];
    expect([1, 2].map((replicas) => idOf(anInspection(tasks, { replicas })))).toEqual([undefined, 't1']);
    const completed = aTask(2, { name: 'web.2', desired: 'shutdown', state: 'complete', exitCode: 0 });
    expect(idOf(anInspection([aTask(1, CRASHED), completed], { replicas: 1, restart: 'none' }))).toBeUndefined();
  });

  it.each<[string, Partial<Member> | null, string | undefined]>([
    ['is eligible', {}, 't1'],
    ['is drained', { availability: 'drain' }, undefined],
    ['is down', { state: 'down' }, undefined],
    ['no longer meets the constraints', { labels: {} }, undefined],
    ['has left the swarm', null, undefined],
    ['has rejoined with a new ID', { id: 'new' as NodeId }, undefined],
    ['is unknown after a leader election', { state: 'unknown' }, 't1'],
  ])('of a global service whose node %s', (_, node, id) => {
    const labels = { edge: 'yes' };
    const nodes = [aMember('w2', { labels }), ...(node ? [aMember('w1', { labels, ...node })] : [])];
    const service = { mode: 'global', replicas: null, constraints: ['node.labels.edge == yes'] } as const;
    const tasks = [aTask(1, { ...CRASHED, name: 'web.id-w1' }), aTask(2, { name: 'web.id-w2', node: 'w2' })];
    expect(idOf(anInspection(tasks, service, { nodes }))).toBe(id);
  });

  it('is a task that exited with 0 only if it should keep running', () => {
    const tasks = [aTask(1, { desired: 'shutdown', state: 'complete', exitCode: 0 })];
    expect([idOf(anInspection(tasks)), idOf(anInspection(tasks, { restart: 'on-failure' }))]).toEqual([
      't1',
      undefined,
    ]);
  });

  it('is an earlier out-of-memory kill of the same version if Docker did not flag the last one', () => {
    const killed = { ...CRASHED, exitCode: 137 };
    const flagged = aTask(1, { ...killed, oomKilled: true });
    expect(idOf(anInspection([flagged, aTask(2, killed)]))).toBe('t1');
    expect(idOf(anInspection([flagged, aTask(2, CRASHED)]))).toBe('t2');
    expect(idOf(anInspection([{ ...flagged, isCurrentSpec: false }, aTask(2, killed)]))).toBe('t2');
  });

  it('of a job is its last run', () => {
    const done = aTask(2, { state: 'complete' });
    const job = { mode: 'replicated-job', replicas: 0 } as const;
    expect(idOf(anInspection([aTask(1, CRASHED), done], job))).toBeUndefined();
    expect(idOf(anInspection([done, aTask(3, CRASHED)], job))).toBe('t3');
  });
});

it.each([
  ['node.role == worker', true],
  ['node.labels.skep.pool==web', true],
  ['node.role==wroker', false],
  ['node.labels.gpu==true', false],
])('the advice for the unmet constraint %s suspects an empty pool: %s', (constraint, isOfPool) => {
  const { nextStep } = diagnose(aTask(1, pending(UNSATISFIED, constraint)), []);
  expect(nextStep.includes('why that pool is empty')).toBe(isOfPool);
});
