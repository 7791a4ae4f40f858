import { describe, expect, it } from 'vitest';
import type { CloudBlock } from '../../../src/model/cluster-spec/cloud-schema.ts';
import { describeProblem } from '../../../src/model/problem.ts';
import { createCloud } from '../../../src/providers/cloud/cloud.ts';
import type { MachineSettings, PluginMachine, PluginResponse } from '../../../src/providers/cloud/program/protocol.ts';
import { must } from '../../conformance/subject.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();
const FACTS = { zone: null, address: null, private: null, createdAt: null, ends: null, tags: {} };
const aMachine = (id: string): PluginMachine => ({ id, name: id, state: 'running', ...FACTS });
const listOf = (...ids: string[]): PluginResponse => ({ listing: { account: null, machines: ids.map(aMachine) } });
const busy = (retryAfterMs: number): PluginResponse => ({
  error: { kind: 'busy', message: 'too many requests', retryAfterMs },
});
const blockOf = (type: string) => ({ program: 'plover', machine: { type }, pools: {} }) as unknown as CloudBlock;

/** A cloud whose program answers lists like this, and when it was asked for them, in ms. */
function aCloud(answer: (settings: MachineSettings) => PluginResponse) {
  const clock = createFakeClock();
  const begun = clock.monotonic();
  const asked: number[] = [];
  const cloud = createCloud({
    ...{ owner: 'me', clock },
    async ask(_, { settings }, request) {
      if (request.do === 'about') return { error: { kind: 'unsupported', message: '', retryAfterMs: null } };
      asked.push(clock.monotonic() - begun);
      return answer(settings);
    },
  });
  return { clock, asked, cloud };
}

describe('the machine list of a cloud', () => {
  it('is shared by all clusters of an account, regardless of their machine settings', async () => {
    const { clock, asked, cloud } = aCloud(() => listOf('1', '2'));
    const types = Array.from({ length: 12 }, (_, i) => blockOf(`type${i}`));
    const lookAll = () => Promise.all(types.map((block) => cloud.list(block, signal)));
    await lookAll();
    expect(asked).toHaveLength(12);
    for (let second = 0; second < 60; second += 1) {
      await clock.step(1_000);
      await lookAll();
    }
    expect(asked.length).toBeLessThanOrEqual(12 + 12);
  });

  it('is shared only by clusters whose settings select the same account', async () => {
    const { clock, cloud } = aCloud(({ type }) => listOf(`${type}`));
    for (let i = 0; i < 3; i += 1) {
      for (const type of ['a', 'b'])
        expect(must(await cloud.list(blockOf(type), signal)).machines.map(({ id }) => id)).toEqual([type]);
      await clock.step(6_000);
    }
  });

  it('is shared by all steps of one reconciliation, and is newer than the list used for planning', async () => {
    const { clock, asked, cloud } = aCloud(() => listOf('1'));
    await cloud.list(blockOf('a'), signal);
    await Promise.all([1, 2, 3].map(() => cloud.list(blockOf('a'), signal, true)));
    expect(asked).toHaveLength(2);
    await clock.step(2_000);
    await cloud.list(blockOf('a'), signal, true);
    expect(asked).toHaveLength(3);
  });

  it("is requested again after the cloud's retry delay", async () => {
    const answers = [busy(1_000), busy(3_000), listOf('1')];
    const { clock, asked, cloud } = aCloud(() => answers.shift() ?? listOf());
    const listing = cloud.list(blockOf('a'), signal);
    await clock.step(10_000);
    expect(must(await listing).machines).toHaveLength(1);
    expect(asked).toEqual([0, 1_000, 4_000]);
  });

  it("is not requested earlier by any cluster, and the cloud's reason is reported", async () => {
    const { clock, asked, cloud } = aCloud(() => busy(60_000));
    await cloud.list(blockOf('a'), signal);
    await clock.step(20_000);
    const answer = await cloud.list(blockOf('a'), signal, true);
    expect(answer.ok ? '' : describeProblem(answer.problem)).toBe(
      'plover is busy: too many requests; skep retries in 40 s',
    );
    expect(asked).toHaveLength(1);
    await clock.step(40_000);
    await cloud.list(blockOf('a'), signal);
    expect(asked).toHaveLength(2);
  });
});
