import { describe, expect, it } from 'vitest';
import { createRunningLoop, MINUTE } from './support/running-loop.ts';

/** Ids as controllers have them: computer, process, a random word. */
const [HERE, THERE, AGAIN] = ['desk-7-a1', 'rack-12-b2', 'desk-8-c3'];

/** One controller keeps a cluster, and somebody began another one elsewhere with the same `--owner`. */
async function aSecondPlace() {
  const loop = createRunningLoop();
  await loop.write('prod.yaml', 'prod');
  const here = loop.start(HERE);
  await loop.untilReady('prod');
  const there = loop.start(THERE, { storeId: 'there' });
  const keeper = () => loop.worlds.read('prod' as never)?.record?.keeper?.controller;
  await loop.clock.until(async () => keeper() === THERE, MINUTE);
  await loop.clock.step(2 * MINUTE);
  return Object.assign(loop, {
    here,
    there,
    keeper,
    revision: () => loop.worlds.read('prod' as never)?.record?.revision,
  });
}

const held = (where: string) => [`NewerWriter: another skep controller manages it: ${where}`];

describe('with two controllers of one owner and separate leases', () => {
  it('the one that started last manages the cluster, and the other names it', async () => {
    const loop = await aSecondPlace();
    expect(await loop.holds('prod')).toEqual(held('process 12 on rack'));
    expect((await loop.statusOf('prod'))?.holds[0]?.release).toContain('skep resume prod');
    expect(await loop.statusOf('prod', 'there')).toMatchObject({ phase: 'Ready', holds: [] });
    await loop.here.end();
    await loop.there.end();
  });

  it('restarting either one never takes over the cluster', async () => {
    const loop = await aSecondPlace();
    const before = loop.revision();
    let { here, there } = loop;
    for (const id of [AGAIN, 'desk-9-d4', 'desk-10-e5']) {
      await here.end();
      here = loop.start(id);
      await loop.clock.step(2 * MINUTE);
      expect(await loop.holds('prod')).toEqual(held('process 12 on rack'));
    }
    await there.end();
    // The other one may be on its way back.
    await loop.clock.step(10 * MINUTE);
    expect(await loop.holds('prod')).toEqual(held('process 12 on rack'));
    there = loop.start('rack-13-f6', { storeId: 'there' });
    await loop.clock.step(2 * MINUTE);
    expect(await loop.holds('prod')).toEqual(held('process 12 on rack'));
    expect(await loop.statusOf('prod', 'there')).toMatchObject({ phase: 'Ready', holds: [] });
    expect(loop.revision(), 'nobody wrote').toBe(before);
    await here.end();
    await there.end();
  });

  it('a cluster that was taken over while its controller was down stays taken over', async () => {
    const loop = createRunningLoop();
    await loop.write('prod.yaml', 'prod');
    await loop.start(HERE).end();
    const first = loop.start(HERE);
    await loop.untilReady('prod');
    await first.end();
    const there = loop.start(THERE, { storeId: 'there' });
    await loop.clock.step(2 * MINUTE);
    const here = loop.start(AGAIN);
    await loop.clock.step(2 * MINUTE);
    expect(await loop.holds('prod')).toEqual(held('process 12 on rack'));
    await here.end();
    await there.end();
  });

  it('skep resume takes over the cluster with its pauses, and the other controller then holds', async () => {
    const loop = await aSecondPlace();
    await loop.ask('prod', 'pause', null, 'there');
    await loop.clock.step(MINUTE);
    expect((await loop.statusOf('prod', 'there'))?.phase).toBe('Paused');
    await loop.ask('prod', 'resume');
    await loop.clock.step(2 * MINUTE);
    expect(loop.keeper()).toBe(HERE);
    expect((await loop.statusOf('prod'))?.phase).toBe('Paused');
    expect(await loop.holds('prod', 'there')).toEqual(held('process 7 on desk'));
    await loop.there.end();
    const there = loop.start('rack-13-f6', { storeId: 'there' });
    await loop.clock.step(2 * MINUTE);
    expect(await loop.holds('prod', 'there')).toEqual(held('process 7 on desk'));
    await loop.ask('prod', 'resume');
    await loop.clock.step(2 * MINUTE);
    expect((await loop.statusOf('prod'))?.phase).toBe('Ready');
    await loop.here.end();
    await there.end();
  });
});
