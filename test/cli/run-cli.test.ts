import { describe, expect, it } from 'vitest';
import type { CliContext } from '../../src/cli/context.ts';
import { buildProgram, runCli } from '../../src/cli/run-cli.ts';
import { createCliHarness } from './support/cli-context.ts';
import { aStatus, putController, putStatus } from './support/status-builder.ts';

const COMMANDS = [
  'run',
  'validate',
  'schema',
  'plan',
  'status',
  'explain',
  'events',
  'wait',
  'ls',
  'create',
  'up',
  'scale',
  'update',
  'rm',
  'confirm',
  'pause',
  'resume',
  'retry',
  'abort',
  'rollout',
  'rebalance',
  'docker',
  'connect',
  'doctor',
  'provider',
];

const commandsIn = (help: string): string[] => [...help.matchAll(/^ {2}([a-z][a-z-]*)/gm)].map(([, name = '']) => name);

describe('the command line', () => {
  it.each(['--help', 'help'])(
    'shows the common commands and the exit codes on one screen for skep %s',
    async (flag) => {
      const harness = await createCliHarness();
      expect(await harness.run(flag)).toBe(0);
      const lines = harness.stdout.text().trimEnd().split('\n');
      expect(lines.length).toBeLessThanOrEqual(36);
      expect(lines.filter((line) => line.length > 80)).toEqual([]);
      expect(commandsIn(harness.stdout.text())).toEqual(
        expect.arrayContaining(['create', 'push', 'status', 'restore']),
      );
      expect(harness.stdout.text()).toContain('Exit codes: 0 success, 1 failure, 2 invalid input.');
      expect(harness.stderr.text()).toBe('');
    },
  );

  it('lists every command exactly once in skep help --all', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('help', '--all')).toBe(0);
    const registered = buildProgram(harness.context, () => async () => {}).commands.map((command) => command.name());
    expect(commandsIn(harness.stdout.text()).sort()).toEqual(registered.sort());
  });

  it.each(COMMANDS)('%s has a description in its own --help', async (command) => {
    const harness = await createCliHarness();
    expect(await harness.run(command, '--help')).toBe(0);
    expect(harness.stdout.text()).toContain(`Usage: skep ${command}`);
    expect(harness.stdout.text()).toContain('Exit codes: 0 success, 1 failure, 2 invalid input');
    expect(harness.stdout.text().includes('3 changes pending')).toBe(command === 'plan');
  });

  it.each([
    [['nonsense']],
    [['status', '--nonsense']],
    [['status', '-o', 'xml']],
    [['scale', 'demo']],
    [['rollout', 'demo']],
    [['run', '--resync', 'soon']],
    [['run', '--resync', '0s']],
    [['wait']],
    [[]],
  ])('exits 2 on invalid input, with the reason on stderr: %j', async (argv) => {
    const harness = await createCliHarness();
    expect(await harness.run(...argv)).toBe(2);
    expect(harness.stdout.text()).toBe('');
    expect(harness.stderr.text()).not.toBe('');
  });

  it('prints its version', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('--version')).toBe(0);
    expect(harness.stdout.text()).toBe('0.1.0\n');
  });

  it('escapes the arguments that it echoes', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('explain', '\u001b[2Jx')).toBe(2);
    expect(harness.stderr.text()).not.toContain('\u001b');
  });
});

describe('skep run', () => {
  it('prefers flags to environment variables, and those to defaults', async () => {
    const seen: unknown[] = [];
    const harness = await createCliHarness({
      env: { SKEP_STATUS: 'st', SKEP_RESYNC: '5s', SKEP_MAX_DELETIONS: '4', SKEP_NOTIFY_FILE: 'tell' },
      runController: async (options) => Number(seen.push(options)) - 1,
    });
    expect(await harness.run('run', '--once', '--resync', '1m30s', '--state', '/s')).toBe(0);
    expect(seen).toEqual([
      {
        paths: { specs: `${harness.dir}/clusters`, status: `${harness.dir}/st`, state: '/s' },
        notifyFile: `${harness.dir}/tell`,
        owner: 'owner',
        once: true,
        resyncMs: 90_000,
        deletionGraceMs: 30_000,
        maxDeletions: 4,
        workers: 8,
        logLevel: 'info',
        logFormat: 'json',
        logToFile: false,
        web: null,
      },
    ]);
  });

  it('remembers the given owner, but not in a copy of the directory', async () => {
    const owners: string[] = [];
    const runController: CliContext['runController'] = async ({ owner }) => owners.push(owner) * 0;
    const harness = await createCliHarness({ runController });
    for (const argv of [[], ['--owner', '4b0f'], [], ['--owner', 'owner'], []]) await harness.run('run', ...argv);
    expect(owners).toEqual(['owner', '4b0f', '4b0f', 'owner', 'owner']);
    await harness.run('run', '--owner', '4b0f');
    await runCli(['run'], { ...harness.context, defaultOwner: () => 'copy' });
    expect(owners.at(-1)).toBe('copy');
  });

  it.each([
    ['the flag', {}, ['--web', 'off']],
    ['the variable', { SKEP_WEB: 'off' }, []],
  ])('does not serve the web UI when %s is off', async (_, env, argv) => {
    const seen: unknown[] = [];
    const harness = await createCliHarness({ env, runController: async ({ web }) => Number(seen.push(web)) - 1 });
    expect(await harness.run('run', ...argv)).toBe(0);
    expect(seen).toEqual([null]);
  });

  it('passes on the fleet name, and its URL with a trailing slash', async () => {
    const seen: unknown[] = [];
    const env = { SKEP_NAME: 'staging', SKEP_URL: 'https://ops.example.com/skep' };
    const harness = await createCliHarness({ env, runController: async ({ fleet }) => Number(seen.push(fleet)) - 1 });
    expect(await harness.run('run', '--name', 'production')).toBe(0);
    expect(seen).toEqual([{ name: 'production', url: 'https://ops.example.com/skep/' }]);
  });

  it.each([
    ['SKEP_NAME=<b>', 'Allowed: up to 40 letters, digits, spaces, dots and dashes, e.g. production.'],
    ['SKEP_URL=ops.example.com', 'Allowed: the address of the web page, e.g. https://ops.example.com/skep/.'],
    [
      'SKEP_URL=https://ada:secret@ops.example.com',
      'Allowed: the address of the web page, e.g. https://ops.example.com/skep/.',
    ],
    ['SKEP_LOG_LEVEL=loud', 'must be one of debug, info, warn, error, silent'],
    ['SKEP_RESYNC=0s', 'Allowed: a duration longer than 0s, such as 30s, 15m, 1h30m.'],
  ])('refuses an invalid environment variable: %s', async (variable, allowed) => {
    const [name = '', value] = variable.split('=', 2);
    const harness = await createCliHarness({ env: { [name]: value } });
    expect(await harness.run('run')).toBe(2);
    expect(harness.stderr.text()).toBe(`${variable.replace('ada:secret', '…')}: ${allowed}\n`);
  });
});

describe('skep status', () => {
  it('prints the status file with -o json, without terminal control characters', async () => {
    const harness = await createCliHarness();
    const file = aStatus('demo', { because: 'a\u009b31m\u001b[2J' });
    await putStatus(harness.dir, file);
    await putController(harness.dir);
    expect(await harness.run('status', 'demo', '-o', 'json')).toBe(0);
    expect(JSON.parse(harness.stdout.text())).toEqual(file);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what must not be there
    expect(harness.stdout.text().replaceAll('\n', '')).not.toMatch(/[\u0000-\u001f\u007f-\u009f]/);
  });

  it('prints the same data as YAML', async () => {
    const harness = await createCliHarness();
    const file = aStatus('demo', { because: 'a\u009b31m: "b"\u001b[2J\nsecond' });
    await putStatus(harness.dir, file);
    expect(await harness.run('status', 'demo', '-o', 'yaml')).toBe(0);
    const { parse } = await import('yaml');
    expect(parse(harness.stdout.text())).toEqual(file);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what must not be there
    expect(harness.stdout.text().replaceAll('\n', '')).not.toMatch(/[\u0000-\u001f\u007f-\u009f]/);
  });

  it('prints tables with -o wide', async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus('demo', { provider: 'simulated', simulated: true }));
    expect(await harness.run('status', '-o', 'wide')).toBe(0);
    expect(harness.stdout.text()).toMatchInlineSnapshot(`
      "demo  Ready  3 of 3 nodes ready  (simulated)
      everything is as declared.
      NODE                POOL      ZONE  ROLE     STATE        ADDRESS     ENGINE  TASKS  MESSAGE
      demo-managers-m1m1  managers  a     manager  Raft leader  172.30.0.9  28.5.2  1
      demo-web-a1a1       web       a     worker   ready        172.30.0.9  28.5.2  1
      demo-web-b2b2       web       a     worker   ready        172.30.0.9  28.5.2  1
      "
    `);
  });

  it('lists the known clusters when given an unknown one', async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus());
    expect(await harness.run('status', 'dmeo')).toBe(2);
    expect(harness.stderr.text()).toBe(`no status for dmeo in ${harness.dir}/status (found: demo)\n`);
  });

  it('uses no color without a terminal', async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus('demo', { phase: 'Degraded' }));
    await harness.run('status');
    expect(harness.stdout.text()).not.toContain('\u001b');
    expect(harness.stdout.text()).toContain('! no controller is running  never seen here');
  });
});

describe('skep explain', () => {
  it('lists notices with their remediations', async () => {
    const harness = await createCliHarness();
    const notices = [{ kind: 'DiskLow' as const, what: 'little is left', cure: 'make room' }];
    await putStatus(harness.dir, aStatus('demo', { notices }));
    await putController(harness.dir);
    expect(await harness.run('explain', 'demo')).toBe(0);
    expect(harness.stdout.text()).toContain('Problems:\n  * little is left\n');
    expect(harness.stdout.text()).toContain('What you can do:\n  * make room\n');
  });

  it('shows the state, its cause and the available actions', async () => {
    const harness = await createCliHarness();
    const hold = {
      reason: 'LocalDataHeld',
      what: 'remove a',
      why: 'data',
      since: '2026-11-21T14:00:00Z',
      release: 'scale up',
    } as const;
    await putStatus(
      harness.dir,
      aStatus('demo', { phase: 'Held', because: 'held: remove a.', holds: [hold], provider: 'simulated' }),
    );
    await putController(harness.dir);
    expect(await harness.run('explain', 'demo')).toBe(0);
    expect(harness.stdout.text()).toMatchInlineSnapshot(`
      "demo (simulated) is Held, 3 of 3 nodes ready.
      held: remove a.

      Holds:
        * remove a (LocalDataHeld): data; for 2m11s. See docs/holds.md#localdataheld

      What you can do:
        * scale up
      "
    `);
  });
});

it.each([
  ['get clusters', 'Did you mean status, ls or ps?'],
  ['describe prod', 'Did you mean explain?'],
  ['diff', 'Did you mean plan?'],
  ['run web rake db:migrate', 'skep exec CLUSTER SERVICE -- COMMAND'],
  ['run --rm web sh', 'skep exec CLUSTER SERVICE -- COMMAND'],
])('skep %s names the command that does this', async (line, advice) => {
  const { run, stderr } = await createCliHarness();
  expect([await run(...line.split(' ')), stderr.text()]).toEqual([2, expect.stringContaining(advice)]);
});
