import { describe, expect, it } from 'vitest';

const { runQueue } = await import(new URL('suite-order.mjs', import.meta.url).href);

interface Suite {
  readonly name: string;
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** What ran side by side, whenever a suite had started. Those that take longest end last. */
async function sideBySide(cores: number, ...suites: readonly Suite[]): Promise<readonly string[]> {
  const running = new Map<Suite, () => void>();
  const seen: string[] = [];
  const ended = runQueue(suites, cores, (suite: Suite) => {
    const end = new Promise<void>((resolve) => running.set(suite, resolve));
    seen.push([...running.keys()].map(({ name }) => name).join(' '));
    return end;
  });
  while (running.size > 0) {
    const [first] = [...running.keys()].sort((a, b) => a.seconds - b.seconds);
    if (first) running.get(first)?.();
    if (first) running.delete(first);
    await new Promise(setImmediate);
  }
  await ended;
  return seen;
}

describe('the suite queue', () => {
  const long = { name: 'long', seconds: 100, cpuSeconds: 50 };
  const busy = { name: 'busy', seconds: 50, cpuSeconds: 100 };
  const short = { name: 'short', seconds: 10, cpuSeconds: 10 };

  it('starts the longest suite first, and others that fit beside it', async () => {
    expect(await sideBySide(2, short, busy, long)).toEqual(['long', 'long short', 'busy']);
  });

  it('starts other suites while the images of one are built', async () => {
    let finishBuild = () => {};
    const prepared = new Promise<void>((resolve) => {
      finishBuild = resolve;
    });
    const started: string[] = [];
    await runQueue([{ ...long, prepared }, short], 2, async ({ name }: Suite) => {
      started.push(name);
      finishBuild();
    });
    expect(started).toEqual(['short', 'long']);
  });

  it('runs a suite alone if it needs more than the available resources', async () => {
    expect(await sideBySide(1, short, busy, long)).toEqual(['long', 'busy', 'short']);
  });
});
