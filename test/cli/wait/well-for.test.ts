import { describe, expect, it, vi } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import type { ClusterStatus, StatusFile } from '../../../src/model/status/status.ts';
import { type CliHarness, createCliHarness, NOW } from '../support/cli-context.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const MINUTE = 60_000;

interface Ended {
  readonly code: number | null;
  readonly afterMinutes: number;
  readonly said: string;
}

type Course = (minute: number) => StatusFile | readonly StatusFile[];

/** Runs `skep wait` beside a controller that writes, each minute, how the clusters are then. */
async function waitThrough(course: Course, argv: readonly string[], endsAt = Number.POSITIVE_INFINITY): Promise<Ended> {
  const harness = await createCliHarness();
  const live = async (minute: number): Promise<void> => {
    if (minute < endsAt) await putController(harness.dir, { beatAt: new Date(harness.clock.now()).toISOString() });
    for (const file of [course(minute)].flat()) await putStatus(harness.dir, file);
  };
  return follow(harness, live, argv);
}

async function follow(
  harness: CliHarness,
  live: (minute: number) => Promise<void>,
  argv: readonly string[],
): Promise<Ended> {
  const { clock, stderr } = harness;
  let code: number | null = null;
  await live(0);
  const running = harness.run('wait', ...argv).then((answer) => {
    code = answer;
  });
  // The command loads its modules in real time, which must not count as waiting.
  await vi.waitFor(() => expect(stderr.text()).not.toBe(''), 20_000);
  await clock.settle();
  for (let s = 0; code === null && s < 20 * 60; s += 10) {
    await live(Math.floor((clock.now() - NOW) / MINUTE));
    await clock.step(10_000);
  }
  if (code !== null) await running;
  return { code, afterMinutes: Math.floor((clock.now() - NOW) / MINUTE), said: stderr.text() };
}

const isIn = (minute: number, [from, to]: readonly [from: number, to: number]): boolean =>
  minute >= from && minute < to;
const broken = (because: string) => aStatus('demo', { phase: 'Degraded', because });

describe('skep wait --well-for', () => {
  it('exits only after the cluster has been Ready for that long', async () => {
    const { code, afterMinutes, said } = await waitThrough(() => aStatus(), ['demo', '--well-for', '4m']);
    expect([code, afterMinutes]).toEqual([0, 4]);
    expect(said).toContain('is Ready, and must remain so for the next 4m');
    expect(said).toMatch(/demo {2}stayed Ready for 4m\n$/);
  });

  it('counts restarts that no poll saw as a problem', async () => {
    const restartedAt = (minute: number) => {
      const restarts = [{ service: 'web', count: minute + 1, lastAt: new Date(NOW + minute * MINUTE).toISOString() }];
      return aStatus('demo', { taskHistory: { samples: [], restarts } });
    };
    const once = await waitThrough((minute) => restartedAt(minute < 2 ? 0 : 2), ['demo', '--well-for', '4m']);
    expect([once.code, once.afterMinutes]).toEqual([0, 6]);
    const often = await waitThrough((minute) => restartedAt(minute - (minute % 3)), ['demo', '--well-for', '4m']);
    expect([often.code, often.afterMinutes]).toEqual([1, 9]);
    expect(often.said).toContain('did not stay Ready: tasks of web restarted 3 times');
  });

  it('fails on a persistent problem, with its reason', async () => {
    const course = (minute: number) => (minute < 2 ? aStatus() : broken('demo-web-a1a1 does not answer'));
    const { code, afterMinutes, said } = await waitThrough(course, ['demo', '--well-for', '1h']);
    expect([code, afterMinutes]).toEqual([1, 4]);
    expect(said).toContain('did not stay Ready: demo-web-a1a1 does not answer');
  });

  it('restarts the timer after skep repairs a node, even if the total exceeds the timeout', async () => {
    const course = (minute: number) => (isIn(minute, [2, 3]) ? broken('replaces a node') : aStatus());
    const { code, afterMinutes } = await waitThrough(course, ['demo', '--well-for', '4m', '--timeout', '90s']);
    expect([code, afterMinutes]).toEqual([0, 7]);
  });

  it('does not count time during which a service is in a crash loop', async () => {
    const cause = { reason: 'Crashed', message: 'its process exits with code 3', nextStep: '' } as const;
    const services = [{ name: 'web', running: 1, declared: 1, cause }];
    const course = (minute: number) => aStatus('demo', isIn(minute, [1, 3]) ? { services } : {});
    const { code, afterMinutes } = await waitThrough(course, ['demo', '--well-for', '4m']);
    expect([code, afterMinutes]).toEqual([0, 7]);
  });

  it('gives up on a cluster that fails repeatedly', async () => {
    const course = (minute: number) => (minute % 3 === 2 ? broken('replaces a node') : aStatus());
    const { code, said } = await waitThrough(course, ['demo', '--well-for', '4m', '--timeout', '90s']);
    expect(code).toBe(1);
    expect(said).toContain('not Ready after 1m30s');
  });

  it('does not treat the last status of a stopped controller as healthy', async () => {
    const { code, said } = await waitThrough(() => aStatus(), ['demo', '--well-for', '4m', '--timeout', '30s'], 1);
    expect(code).toBe(1);
    expect(said).toContain("no controller is running, so the cluster's health cannot be verified");
  });

  it('does not count time during which skep could not observe the cluster', async () => {
    const staleSince = new Date(NOW).toISOString();
    const course = (minute: number) => (isIn(minute, [1, 3]) ? aStatus('demo', { staleSince }) : aStatus());
    const { code, afterMinutes } = await waitThrough(course, ['demo', '--well-for', '4m']);
    expect([code, afterMinutes]).toEqual([0, 7]);
  });

  it('fails when the files that it waits for are superseded', async () => {
    const newer = { specHash: 'hash-2', observedSpecHash: 'hash-2' };
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/demo.yaml', SPEC);
    const hash = hashOf(SPEC);
    const seen = { specHash: hash, observedSpecHash: hash };
    const live = async (minute: number) => {
      await putController(harness.dir, { beatAt: new Date(harness.clock.now()).toISOString() });
      await putStatus(harness.dir, aStatus('demo', minute < 1 ? seen : newer));
    };
    const { code, afterMinutes, said } = await follow(harness, live, ['--file', 'clusters', '--well-for', '30m']);
    expect([code, afterMinutes]).toEqual([1, 1]);
    expect(said).toContain('the files have changed since');
  });

  it('fails as soon as one of several clusters fails, and does not report the others', async () => {
    const harness = await createCliHarness();
    const specs = { demo: SPEC, other: SPEC.replace('demo', 'other') };
    await put(harness.dir, 'clusters/all.yaml', Object.values(specs).join('---\n'));
    const live = async (minute: number) => {
      await putController(harness.dir, { beatAt: new Date(harness.clock.now()).toISOString() });
      for (const [name, text] of Object.entries(specs)) {
        const hash = hashOf(text);
        const ill: Partial<ClusterStatus> = name === 'other' && minute >= 1 ? { phase: 'Held', because: 'held' } : {};
        await putStatus(harness.dir, aStatus(name, { specHash: hash, observedSpecHash: hash, ...ill }));
      }
    };
    const { code, afterMinutes, said } = await follow(harness, live, ['--file', 'clusters', '--well-for', '30m']);
    expect([code, afterMinutes]).toEqual([1, 1]);
    expect(said).toContain('other  did not stay Ready: held');
    expect(said).not.toContain('demo  did not');
  });

  it.each([
    [['demo', '--well-for', '0s']],
    [['demo', '--well-for', 'long']],
    [['demo', '--well-for', '1h', '--for', 'Deleted']],
  ])('refuses %j', async (argv) => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus());
    expect(await harness.run('wait', ...argv)).toBe(2);
    expect(harness.stderr.text()).toContain('--well-for');
  });
});

function hashOf(text: string): string {
  const [document] = parseFile('demo.yaml', text).documents;
  if (!document?.spec) throw new Error('no document');
  return specHashOf(document.spec);
}

const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec:
  provider: simulated
  managers: {count: 1}
`;

it('skep wait names the service of its headline while it waits for something else', async () => {
  const servicesBelowStrength = [{ name: 'other', running: 0, declared: 1 }];
  const file = aStatus('demo', { phase: 'Updating', because: 'a node is joining', servicesBelowStrength });
  const { said } = await waitThrough(() => file, ['demo', '--timeout', '20s']);
  expect(said).toContain('Updating, service down (other)  a node is joining');
});

it('skep wait prints the alternating lines of a crash loop once, and the line that then lasts', async () => {
  const [down, starting] = ['web has no task', 'web is starting'];
  const course = (minute: number) => broken(minute < 6 && minute % 2 === 1 ? starting : down);
  const { said } = await waitThrough(course, ['demo', '--timeout', '10m']);
  expect(said.match(/web .*/g)).toEqual([down, starting, down, down]);
  expect(said).toContain(`not Ready after 10m: ${down}`);
});
