import { describe, expect, it } from 'vitest';
import { buildProgram } from '../../src/cli/run-cli.ts';
import { createCliHarness } from './support/cli-context.ts';

/** The options of one command, after it has parsed these arguments. */
async function optionsOf(name: string, ...args: string[]) {
  const { context } = await createCliHarness();
  const command = buildProgram(context, () => async () => {}).commands.find((each) => each.name() === name);
  command?.parseOptions(args);
  return command?.opts();
}

describe('a repeated flag', () => {
  it.each([
    ['wait', '--file'],
    ['plan', '--observed'],
    ['deploy', '--env'],
    ['init root@203.0.113.11', '--identity'],
    ['retry prod', '--stack'],
    ['confirm prod', '--change'],
    ['restore prod', '--lost-node'],
    ['cloudformation up site.yaml', '--parameters'],
  ])('is refused if skep %s takes only one %s', async (command, flag) => {
    const harness = await createCliHarness();
    expect(await harness.run(...command.split(' '), flag, 'first', flag, 'second')).toBe(2);
    expect(harness.stderr.text()).toContain(`${flag} takes one value, and was already given first`);
  });

  it('is accepted with the same value', async () => {
    expect(await optionsOf('wait', '-f', 'prod.yaml', '--file', 'prod.yaml')).toMatchObject({ file: 'prod.yaml' });
  });

  it('is merged if the command takes a list', async () => {
    expect(await optionsOf('recover', '--lost', 'm1,m2', '--lost', 'm3')).toMatchObject({ lost: ['m1', 'm2', 'm3'] });
    expect(await optionsOf('create', '--archive', 'a', '--archive', 'b')).toMatchObject({ archive: ['b', 'a'] });
  });

  it('has its last value if it is a setting', async () => {
    const options = await optionsOf('wait', '--status', 'a', '--status', 'b', '--timeout', '1s', '--timeout', '2s');
    expect(options).toMatchObject({ status: 'b', timeout: 2_000 });
  });
});
