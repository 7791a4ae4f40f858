import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { createImages } from '../../../src/providers/local/images.ts';
import { readEngineView } from '../../../src/providers/swarm/engine-view.ts';
import { must, signal } from '../../conformance/subject.ts';
import { aHostEngine } from './host-engine.ts';

const DIGEST = `sha256:${'ab'.repeat(32)}`;
const ID = `sha256:${'cd'.repeat(32)}`;
const IMAGE = `host:5000/app:2@${DIGEST}`;
const INFO = { ServerVersion: '28.5.2', Swarm: { NodeID: '', LocalNodeState: 'inactive', Error: '' } };

/** A node's engine that is given an image as Docker gives it: without a name when it was asked for by digest. */
function aNode(loaded: string) {
  const tags: string[] = [];
  const digests: string[] = [];
  const { engine, said } = aHostEngine({
    'GET /info': () => INFO,
    'GET /images/json': () => [{ RepoTags: tags, RepoDigests: digests }],
    'POST /images/': ({ query }) => void tags.push(`${query?.repo}:${query?.tag}`),
  });
  const stream = async () => Readable.from([`{"stream":"Loaded image: ${loaded}\\n"}\n`]) as IncomingMessage;
  const { load } = createImages({
    host: { ...engine, stream },
    clock: systemClock,
    closed: signal,
    onPulled: () => {},
    failpoint: noFailpoint,
  });
  return {
    said,
    digests,
    load: async (image: string) => must(await load('demo-web-a1b2' as MachineId, { ...engine, stream }, image, signal)),
    missing: async (image: string) => (await readEngineView(engine, [image], 1_000, signal)).missingImages,
  };
}

describe('an image that is copied to a node', () => {
  it('by digest is present afterwards, also under its tag', async () => {
    const node = aNode(ID);
    expect(await node.missing(IMAGE)).toEqual([IMAGE]);
    await node.load(IMAGE);
    expect(await node.missing(IMAGE)).toEqual([]);
    expect(await node.missing('host:5000/app:2')).toEqual([]);
  });

  it('by name needs no additional tag', async () => {
    const node = aNode('shop:1');
    await node.load('shop:1');
    expect(node.said()).toEqual([]);
  });

  it('is not reported missing if the node pulled it', async () => {
    const node = aNode(ID);
    node.digests.push(`host:5000/app@${DIGEST}`);
    expect(await node.missing(IMAGE)).toEqual([]);
  });
});
