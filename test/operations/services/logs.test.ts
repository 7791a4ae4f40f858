import { describe, expect, it, onTestFinished } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import type { LogEntry, TaskDetail } from '../../../src/model/service/inspection.ts';
import { followLogs } from '../../../src/operations/services/follow-logs.ts';
import {
  type LogLine,
  type LogRequest,
  MAX_LOG_LINES,
  readFailureOutput,
  readLogs,
} from '../../../src/operations/services/logs.ts';
import type { Services } from '../../../src/providers/services.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { anInspection, aTask, CRASHED } from '../../model/service/support.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

/** A service whose tasks and logs the test controls. A followed log is checked for new lines every 100 ms. */
function aService(tasks: TaskDetail[]) {
  const clock = createFakeClock();
  const logs = new Map<string, LogEntry[]>();
  const state = { tasks, unreachable: [] as string[], read: 0, open: 0 };
  const services = {
    inspect: async () => (state.tasks.length > 0 ? ok(anInspection(state.tasks)) : fail({ kind: 'gone', what: 'web' })),
    async logs(_, { node, containerId }, { tail, follow }, onEntries, signal) {
      let next = Math.max(0, (logs.get(containerId)?.length ?? 0) - tail);
      state.open++;
      try {
        for (;;) {
          signal.throwIfAborted();
          if (state.unreachable.includes(node)) return fail({ kind: 'unreachable', what: node, detail: 'timeout' });
          const chunk = logs.get(containerId)?.slice(next, next + 500) ?? [];
          next += chunk.length;
          state.read += chunk.length;
          if (chunk.length > 0) await onEntries(chunk);
          else if (follow && state.tasks.some((task) => task.containerId === containerId && task.state === 'running'))
            await clock.sleep(100, signal);
          else return ok(undefined);
        }
      } finally {
        state.open--;
      }
    },
  } satisfies Partial<Services> as unknown as Services;
  const access = { services, file: aStatus('demo'), clock };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const lines: LogLine[] = [];
  return {
    state,
    stop,
    texts: () => lines.map(({ text }) => text),
    write(task: number, texts: readonly string[]) {
      const entries = texts.map((text): LogEntry => ({ at: clock.now(), stream: 'stdout', text }));
      logs.set(`c${task}`, [...(logs.get(`c${task}`) ?? []), ...entries]);
    },
    async wait(ms: number) {
      await clock.settle();
      for (let left = ms; left > 0; left -= 100) await clock.step(100);
    },
    async read(request: LogRequest) {
      const read = await readLogs(access, 'web', request, stop.signal);
      return read.ok ? read.value.map(({ text }) => text) : read.problem;
    },
    failureOutput: () => readFailureOutput(access, aTask(1, CRASHED), stop.signal),
    follow: (request: LogRequest, onLines: Parameters<typeof followLogs>[3] = (more) => void lines.push(...more)) =>
      followLogs(access, 'web', request, onLines, stop.signal).catch(() => 'aborted'),
  };
}

const numbered = (count: number): readonly string[] => Array.from({ length: count }, (_, i) => `line ${i}`);
const second = { name: 'web.2', node: 'w2' };

describe('reading logs', () => {
  it('merges the replicas by time, including one that is waiting to be restarted', async () => {
    const waiting = aTask(4, { ...second, desired: 'ready', state: 'ready' });
    const service = aService([aTask(1, CRASHED), aTask(2), aTask(3, { ...CRASHED, ...second }), waiting]);
    for (const [task, text] of [
      [1, 'old'],
      [2, 'a'],
      [3, 'B'],
      [2, 'c'],
    ] as const) {
      service.write(task, [text]);
      await service.wait(100);
    }
    expect(await service.read({ tail: 10 })).toEqual(['a', 'B', 'c']);
    expect(await service.read({ tail: 1, filter: 'b' })).toEqual(['B']);
    expect(await service.read({ tail: 10, taskId: 't1' })).toEqual(['old']);
  });

  it('limits the lines, neutralizes escape sequences, and notes an unreachable node', async () => {
    const service = aService([aTask(1), aTask(2, second)]);
    service.write(1, [...numbered(5_000), '\u001b[31mred\u001b[0m \u001b]52;c;AA\u0007\u202e']);
    service.state.unreachable = ['w2'];
    const texts = (await service.read({ tail: 1e9 })) as readonly string[];
    expect(texts).toHaveLength(MAX_LOG_LINES + 1);
    expect(texts.slice(-2)).toEqual([
      'red \\x1b]52;c;AA\\x07\\u202e',
      'cannot read this log: w2 is unreachable: timeout',
    ]);
  });
});

describe('following logs', () => {
  it('shows each line once, across a cut connection and a replaced task', async () => {
    const service = aService([aTask(1)]);
    service.write(1, ['too old', 'a']);
    const following = service.follow({ tail: 1 });
    await service.wait(0);
    service.write(1, ['same millisecond']);
    await service.wait(200);
    service.state.unreachable = ['w1'];
    await service.wait(7_000);
    service.write(1, ['b']);
    service.state.unreachable = [];
    await service.wait(2_000);
    // The second task starts and exits between two polls.
    service.state.tasks = [aTask(1, CRASHED), aTask(2, CRASHED), aTask(3)];
    service.write(2, ['c']);
    service.write(3, ['d']);
    await service.wait(7_000);
    expect(service.texts()).toEqual([
      'a',
      'same millisecond',
      expect.stringContaining('w1 is unreachable'),
      'b',
      'c',
      'd',
    ]);
    service.state.tasks = [];
    await service.wait(2_100);
    expect(await following).toMatchObject({ ok: false, problem: { kind: 'gone' } });
  });

  it('reads only a bounded part of a flood, says so, and still shows the quiet replica', async () => {
    const service = aService([aTask(1), aTask(2, second)]);
    void service.follow({ tail: 0 });
    await service.wait(200);
    service.write(1, numbered(100_000));
    await service.wait(300);
    service.write(2, ['quiet']);
    await service.wait(2_000);
    service.write(1, ['calm']);
    await service.wait(200);
    expect(service.state.read).toBeLessThan(5_000);
    expect(service.texts().filter((text) => !text.startsWith('line'))).toEqual([
      expect.stringContaining('skipped'),
      'quiet',
      'calm',
    ]);
  });

  it('notes a gap before the first lines that it reads of a new task', async () => {
    const service = aService([aTask(1, CRASHED)]);
    void service.follow({ tail: 0 });
    await service.wait(200);
    service.state.tasks.push(aTask(2));
    service.write(2, numbered(300));
    await service.wait(2_000);
    expect(service.texts().slice(0, 2)).toEqual(['earlier lines may have been skipped', 'line 200']);
  });

  it('stops reading while its reader is blocked, and closes its streams when it is aborted', async () => {
    const service = aService([aTask(1)]);
    const following = service.follow({ tail: 0 }, () => new Promise(() => {}));
    await service.wait(200);
    for (let i = 0; i < 10; i++) {
      service.write(1, numbered(100));
      await service.wait(1_000);
    }
    expect(service.state).toMatchObject({ read: 100, open: 1 });
    service.stop.abort();
    expect(await following).toBe('aborted');
    expect(service.state.open).toBe(0);
  });
});

describe('the output of a failed task', () => {
  it('includes an error that a long stack trace follows', async () => {
    const service = aService([aTask(1, CRASHED)]);
    service.write(1, ['starting', 'Error: no config', ...Array(100).fill('\tat run (app.js:1:2)'), 'Node.js v20']);
    const { hint, lines } = await service.failureOutput();
    expect(hint?.line).toBe('Error: no config');
    expect([0, 10, 20].map((index) => lines[index]?.text)).toEqual([hint?.line, 'lines omitted: 82', 'Node.js v20']);
  });

  it('reads as it did on a terminal', async () => {
    const service = aService([aTask(1, CRASHED)]);
    service.write(1, ['\u001b[?1h\u001b=\u001b(B\u001b[mready\u001b>\r', '10%\r50%\r\u001b[K100%\r\u001b[K']);
    expect((await service.failureOutput()).lines.map(({ text }) => text)).toEqual(['ready', '100%']);
  });
});
