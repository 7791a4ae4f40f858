import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { replacedVolumeName } from '../../../src/model/data/replaced-data.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { LABEL } from '../../../src/model/swarm/labels.ts';
import { createVolume, VOLUME_KIND } from '../../../src/providers/swarm/data/journal.ts';
import { removeReplaced } from '../../../src/providers/swarm/data/replaced.ts';
import { createServiceData } from '../../../src/providers/swarm/data/service-data.ts';
import { swapJob } from '../../../src/providers/swarm/data/swap.ts';
import { aScriptedNode, VOLUMES_DIRECTORY } from '../../support/engine/scripted-node.ts';

const MOVE = '_moved_20270102_030000';
const FIRST = '_before_20270102_031000';
const JOURNAL = `${VOLUMES_DIRECTORY}/skep-restore-app${FIRST}/_data`;

/** The source of a move, on which a return has reached this state without the controller. */
async function afterUnseenReturn(state: string) {
  const progress = JSON.stringify({ journal: JOURNAL, state });
  const node = aScriptedNode({
    volumes: { pg: {} },
    responses: {
      '/containers/skep-data/json': {
        Image: 'restic',
        Config: { Labels: { [LABEL.work]: 'return' } },
        State: { Status: 'exited', ExitCode: 0 },
      },
    },
    output: { 'journal-state.sh': progress, 'find-replaced.sh': progress },
  });
  const { context } = node;
  async function setAside(mark: string, source = 'pg'): Promise<string> {
    const Name = replacedVolumeName({ service: 'app', mark }, 0);
    const restore = JSON.stringify({ service: 'app', mark, source });
    const Labels = { [LABEL.kind]: VOLUME_KIND.replaced, [LABEL.restore]: restore };
    await createVolume(context.engine, { Name, Labels }, context.signal);
    return Name;
  }
  const swap = (mark: string) => swapJob({ kind: 'swap', sources: ['pg'], mark, undoes: MOVE }, context);
  const moved = await setAside(MOVE);
  await swap(FIRST);
  return { ...node, moved, setAside, repeat: () => swap('_before_20270102_040000') };
}

describe('a return whose result the controller has not seen', () => {
  it.each(['placing', 'placed', 'done'])('is completed from the state %s by the next one', async (state) => {
    const { setAside, repeat } = await afterUnseenReturn(state);
    await setAside('_before_20270102_030500');
    await setAside('_before_20270102_033000', 'other');
    expect((await repeat()).variables).toMatchObject({ SKEP_JOURNAL: JOURNAL });
  });

  it.each(['placing', 'placed', 'done'])(
    'is not completed from the state %s once a restore or a move has replaced its files',
    async (state) => {
      const { setAside, repeat, moved, deleted } = await afterUnseenReturn(state);
      const later = await setAside('_before_20270102_033000');
      await expect(repeat()).rejects.toMatchObject({
        message: expect.stringContaining(later),
        flags: { isUnchanged: true },
      });
      // Until then, the volume may still have files.
      expect(deleted).toEqual(state === 'done' ? [moved, `skep-restore-app${FIRST}`] : []);
    },
  );

  it('has nothing to swap in once the data that has replaced its files is removed', async () => {
    const { context, setAside, repeat } = await afterUnseenReturn('done');
    await setAside('_before_20270102_033000');
    await removeReplaced(context, [], 'app_before_20270102_033000');
    expect((await repeat()).variables).toMatchObject({ SKEP_JOURNAL: '' });
  });

  it.each([
    ['its own', FIRST, 'pg'],
    ['earlier', '_before_20270102_030500', 'pg'],
    ["another volume's", '_before_20270102_033000', 'other'],
  ])('is still completed after the removal of %s replaced data', async (_, mark, source) => {
    const { context, setAside, repeat, deleted } = await afterUnseenReturn('done');
    const removed = await setAside(mark, source);
    await removeReplaced(context, [], `app${mark}`);
    expect(deleted).toEqual([removed]);
    expect((await repeat()).variables).toMatchObject({ SKEP_JOURNAL: JOURNAL });
  });

  it("keeps the move's volume when later work finds its container", async () => {
    const { context, moved, deleted } = await afterUnseenReturn('done');
    const payload = Buffer.from(JSON.stringify({ removeVolume: moved }));
    const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, payload.length]);
    const stream = async (_: EngineCall) => Readable.from([Buffer.concat([header, payload])]);
    const engine = { ...context.engine, stream } as unknown as Engine;
    const data = createServiceData({ engineOf: () => engine, closed: context.signal });
    const observe = (work: string) =>
      data.observe({ cluster: context.cluster, work }, 'w1' as MachineId, context.signal);
    await observe('backup');
    expect(deleted).toEqual([]);
    await observe('return');
    expect(deleted).toEqual([moved]);
  });
});
