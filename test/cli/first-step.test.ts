import { describe, expect, it } from 'vitest';
import { buildProgram } from '../../src/cli/run-cli.ts';
import { SKEP } from '../../src/model/commands.ts';
import { createCliHarness } from './support/cli-context.ts';
import { specOf } from './support/fake-managers.ts';
import { put } from './support/status-builder.ts';

const ADVICE = SKEP.init('root@SERVER');
const OWN_SPECS = ['init', 'adopt', 'create', 'up', 'run', 'doctor', 'release'];

describe('without a cluster spec', () => {
  it('every command that needs a cluster names skep init', async () => {
    const { context } = await createCliHarness();
    const commands = buildProgram(context, () => async () => {}).commands.filter(
      (command) => command.registeredArguments[0]?.name() === 'name' && !OWN_SPECS.includes(command.name()),
    );
    const silent: string[] = [];
    for (const command of commands) {
      const { run, stderr } = await createCliHarness();
      const rest = command.registeredArguments.slice(1).flatMap(({ required }) => (required ? 'web=1' : []));
      const flags = command.options.flatMap(({ mandatory, long = '' }) => (mandatory ? long : []));
      await run(command.name(), 'prod', ...rest, ...flags);
      if (!stderr.text().includes(ADVICE)) silent.push(`${command.name()}: ${stderr.text()}`);
    }
    expect(commands.length).toBeGreaterThan(30);
    expect(silent).toEqual([]);
  });

  it.each([['status'], ['plan'], ['push'], ['deploy']])('skep %s names it', async (command) => {
    const { run, stdout, stderr } = await createCliHarness();
    await run(command);
    expect(stdout.text() + stderr.text()).toContain(ADVICE);
  });
});

it("skep deploy names the guide to another repository's cluster, and lists the errors of a spec", async () => {
  const { run, stderr, dir } = await createCliHarness();
  await run('deploy');
  expect(stderr.text()).toContain('docs/guides/several-applications.md');
  await put(dir, 'clusters/prod.yaml', `${specOf('prod')}  unknown: 1\n`);
  await put(dir, 'compose.yaml', 'services: {web: {image: web}}');
  expect([await run('deploy', 'prod'), stderr.text()]).toEqual([
    2,
    expect.stringMatching(/prod.yaml:\d+:\d+: .*unknown/),
  ]);
});

it('a mistyped cluster name does not lead to skep init', async () => {
  const { run, stderr, dir } = await createCliHarness();
  await put(dir, 'clusters/prod.yaml', specOf('prod'));
  expect(await run('explain', 'prud')).toBe(2);
  expect(stderr.text()).not.toContain(ADVICE);
});
