import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withEditorComment } from '../../src/spec-files/editor-schema.ts';
import { createCliHarness } from '../cli/support/cli-context.ts';

describe('a new spec', () => {
  it('names the schema that skep schema prints, which git ignores', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('create', 'demo', '--provider', 'simulated')).toBe(0);
    const text = readFileSync(join(harness.dir, 'clusters/demo.yaml'), 'utf8');
    const [, path = ''] = /^# yaml-language-server: \$schema=(.+)\n/.exec(text) ?? [];
    const printed = await createCliHarness();
    await printed.run('schema');
    expect(readFileSync(join(harness.dir, 'clusters', path), 'utf8')).toBe(printed.stdout.text());
    expect(existsSync(join(harness.dir, '.skep/.gitignore'))).toBe(true);
  });

  it.each([
    ['/repo/deploy/clusters', '/repo/.skep', '# yaml-language-server: $schema=../../.skep/clusterspec.json\nkind: x\n'],
    ['/etc/skep/clusters', '/var/lib/skep/state', '# yaml-language-server: $schema=old.json\nkind: x\n'],
    ['/repo', '/repo/.skep', '# yaml-language-server: $schema=old.json\nkind: x\n'],
  ])('in %s, with the state in %s, gets a comment only if every clone has that path', (specs, state, expected) => {
    const copied = '# yaml-language-server: $schema=old.json\nkind: x\n';
    expect(withEditorComment(copied, { specs, state, status: '/status' })).toBe(expected);
  });
});
