import { describe, expect, it } from 'vitest';
import { encodeFile, specIn } from '../../../src/spec-files/delivery/cluster-files.ts';
import { differingParts, editParts, mergeParts, pickParts } from '../../../src/spec-files/delivery/parts/spec-parts.ts';

const HEAD =
  'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec:\n  provider: simulated # ours\n';
const entry = (name: string, files = '[a.yaml]') => `    - name: ${name} # about ${name}\n      compose: ${files}\n`;

function specWith(entries: readonly string[], newline = '\n') {
  const text = `${HEAD}  managers: {count: 1}\n  stacks:\n${entries.join('')}`.replaceAll('\n', newline);
  const located = specIn({ 'project/demo.yaml': encodeFile(text) }, 'demo', '/specs');
  if (!located?.document.spec) throw new Error(text);
  return located;
}

describe('the parts of a spec', () => {
  it.each(['\n', '\r\n'])(
    'are added, changed and removed without losing a comment or the line ending %j',
    (newline) => {
      const local = specWith([entry('shop'), entry('old')], newline);
      const remote = specWith([entry('blog'), entry('shop', '[b.yaml]')]);
      const edited = editParts(local, pickParts(remote, differingParts(local, remote)));
      expect(differingParts(edited, remote)).toEqual([]);
      expect(edited?.file.text.split(newline).flatMap((line) => line.split('# ')[1] ?? [])).toEqual([
        'ours',
        'about shop',
      ]);
    },
  );

  it("are merged in the controller's order, unless an entry has to follow a later or a new one", () => {
    const local = specWith([entry('data'), entry('cache'), entry('shop', '[a.yaml]\n      after: [data, cache]')]);
    const remote = specWith([entry('wiki'), entry('shop'), entry('blog'), entry('cache')]);
    const { spec } = mergeParts(local, remote, ['stacks.wiki', 'stacks.blog']).document;
    expect(spec?.spec.stacks?.map(({ name }) => name)).toEqual(['wiki', 'data', 'cache', 'shop', 'blog']);
  });

  it('are compared and merged with their aliases resolved', () => {
    const local = specWith([entry('shop', '&files [a.yaml]'), entry('blog', '*files')]);
    const remote = specWith([entry('blog'), entry('shop', '[b.yaml]')]);
    expect(differingParts(local, remote)).toEqual(['stacks.shop']);
    expect(mergeParts(local, remote, ['stacks.shop']).document.spec).toEqual(remote.document.spec);
  });
});
