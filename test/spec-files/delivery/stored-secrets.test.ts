import { expect, it } from 'vitest';
import { type StackSource, stackSourceSchema } from '../../../src/model/stack-source.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { releaseText } from '../../../src/spec-files/delivery/releases.ts';
import { secretPathsOf, withStoredSecrets } from '../../../src/spec-files/delivery/stored-secrets.ts';
import { aRelease } from '../../support/releases.ts';

const ENV = 'stacks/shop/.env';
const TOKEN = 'stacks/shop/token.txt';
const ASSET = 'stacks/shop/dist/a.js';
const { entry, files } = aRelease(1);

function replacedAfter(releases: readonly StackSource[]) {
  const text = releases.reduce((stored, source) => releaseText(source, undefined, stored), '');
  return stackSourceSchema.parse(JSON.parse(text)).replaced?.map(({ content }) => decodeFile(content));
}

it('finds the secrets of a release of skep 0.10, and the variables file of a converted copy', () => {
  const converted = aRelease(1, {
    entry: { ...entry, privateFiles: [ASSET, TOKEN] },
    files: { ...files, [ASSET]: '' },
  });
  expect(secretPathsOf(converted)).toEqual([ENV, TOKEN]);
  expect(secretPathsOf({ ...converted, releasedFrom: 'a laptop' })).toEqual([TOKEN]);
  expect(replacedAfter([converted, aRelease(2, { files: {}, secrets: [] })])).toEqual(['KEY=swordfish\n', 'hunter2']);
});

it('retains ten versions of each file, and none for equal bytes', () => {
  const versions = [...'aabcdefghijkll'].map((text) =>
    aRelease(2, { files: { [ENV]: encodeFile(text) }, secrets: [ENV] }),
  );
  expect(replacedAfter([aRelease(1, { secrets: [ENV, TOKEN] }), ...versions])).toEqual(['hunter2', ...'bcdefghijk']);
});

it('gives a converted copy the secrets of the earlier release that it lacks', () => {
  const stored = aRelease(1, { files: { ...files, 'worker.env': encodeFile('A=1') }, secrets: ['worker.env'] });
  const expected = { files: stored.files, secrets: ['worker.env'], entry: { privateFiles: ['worker.env'] } };
  expect(withStoredSecrets(aRelease(1), stored)).toMatchObject(expected);
});
