import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { PluginTest, PluginTestFinding, PluginTestRequest } from '../../../src/model/plugin-test.ts';
import { createCliHarness } from '../support/cli-context.ts';

const GOOD: PluginTestFinding = { check: 'lists machines', level: 'good', saw: null };

async function aHarness(trial: Partial<PluginTest> | null, settings = 'type: small\n') {
  const asked: PluginTestRequest[] = [];
  const harness = await createCliHarness({
    async pluginTest(request) {
      asked.push(request);
      return (
        trial && {
          steps: async () => ['it makes a machine'],
          run: async (tell) => tell(GOOD),
          clean: async () => [],
          ...trial,
        }
      );
    },
  });
  await writeFile(join(harness.dir, 'small.yaml'), settings);
  return { harness, asked };
}
const TEST = ['provider', 'test', './mine', '--settings', 'small.yaml', '--yes-i-know', './mine'];

describe('skep provider test', () => {
  it('tests a plugin with the settings from a file, and reports the result', async () => {
    const { harness, asked } = await aHarness({});
    expect(await harness.run(...TEST, '--zone', 'a')).toBe(0);
    expect(asked).toEqual([{ program: './mine', settings: { type: 'small' }, zone: 'a', logsIn: true }]);
    expect(harness.stdout.text()).toContain('1. it makes a machine');
    expect(harness.stdout.text()).toContain(
      '✓ lists machines\nAll test resources were removed.\nThe plugin passed all checks.\n',
    );
  });

  it('does not approve a plugin when a check could not run', async () => {
    const { harness } = await aHarness({ run: async (tell) => tell({ ...GOOD, level: 'skipped', saw: 'no ssh' }) });
    await harness.run(...TEST);
    expect(harness.stdout.text()).toContain('No problem was found, but 1 check could not run.');
  });

  it.each([
    [
      'a check fails',
      { run: async (tell: (one: PluginTestFinding) => void) => tell({ ...GOOD, level: 'wrong', saw: 'none' }) },
    ],
    ['a resource is left behind', { clean: async () => ['machine one (7)'] }],
  ])('exits 1 when %s', async (_, trial) => {
    const { harness } = await aHarness(trial);
    expect(await harness.run(...TEST)).toBe(1);
    expect(harness.stdout.text() + harness.stderr.text()).toMatch(
      /✗ lists machines: none\n|may incur charges: machine one \(7\)/,
    );
  });

  it('removes the resources that it created when the test itself crashes', async () => {
    let isClean = false;
    const { harness } = await aHarness({
      run: () => Promise.reject(new Error('a bug')),
      async clean() {
        isClean = true;
        return [];
      },
    });
    await expect(harness.run(...TEST)).rejects.toThrow('a bug');
    expect(isClean).toBe(true);
  });

  it.each([
    ['type: {', 'small.yaml:1:8: invalid YAML: '],
    ['type: small\ndisk: {gb: 3}\n', 'small.yaml:2:7: disk: expected strings, numbers'],
    ['- small\n', 'small.yaml:1:1: the settings: expected strings'],
  ])('exits 2 with the error location when the settings are %j', async (settings, message) => {
    const { harness, asked } = await aHarness({}, settings);
    expect(await harness.run(...TEST)).toBe(2);
    expect(harness.stderr.text()).toContain(message);
    expect(asked).toEqual([]);
  });

  it('exits 2 when the plugin or file does not exist', async () => {
    const { harness } = await aHarness(null);
    expect(await harness.run(...TEST)).toBe(2);
    expect(harness.stderr.text()).toContain('./mine: the plugin was not found');
    expect(await harness.run('provider', 'test', 'docker', '--settings', 'none')).toBe(2);
    expect(harness.stderr.text()).toContain('none: file not found');
  });
});
