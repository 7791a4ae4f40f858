import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { createWorkspace, type Workspace } from '../support/real-cluster/controller-process.ts';
import { openTerminal, type RunningCommand, type Terminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const stateOf = ({ stacks }: StatusFile['status'], stack: string) => stacks?.find(({ name }) => name === stack)?.state;
const isDeployed = ({ status }: StatusFile): boolean =>
  status.phase === 'Ready' && stateOf(status, 'shop') === 'Healthy';
const namesOf = (file: StatusFile | null): string[] => file?.status.nodes.map(({ name }) => name) ?? [];

describe('the suggestions of the simulated demo', () => {
  let workspace: Workspace;
  let type: Terminal;
  let demo: RunningCommand;
  beforeAll(async () => {
    workspace = await createWorkspace();
    type = await openTerminal(workspace, 'unix:///nonexistent.sock');
    demo = await type.keep(SKEP.runDemo(), { SKEP_WEB: 'off', SKEP_RESYNC: '1h' });
    await workspace.until('demo', 'running its stack', isDeployed);
  });
  afterAll(async () => {
    await demo?.end();
    await workspace?.remove();
  });

  it('start with a healthy cluster, and say so last', async () => {
    await expect.poll(() => demo.said().trim().split('\n').at(-1)).toMatch(/ Ready +3 of 3 nodes ready/);
    expect(await runAdvice(demo.said(), SKEP.ps('demo'), type)).toContain('shop_web');
  });

  it('ship a version, break it, diagnose it and go back', async () => {
    await runAdvice(demo.said(), SKEP.setImage('demo', 'shop_web', 'nginx:stable-alpine'), type);
    await type('skep wait demo --for Deployed');
    await runAdvice(demo.said(), SKEP.setImage('demo', 'shop_web', 'nginx:fails'), type);
    await workspace.until('demo', 'failed', ({ status }) => stateOf(status, 'shop') === 'Failed');
    expect(await runAdvice(demo.said(), SKEP.explain('demo', 'shop_web'), type)).toContain('password');
    expect(await runAdvice(demo.said(), SKEP.rollback('demo'), type)).toContain(
      'shop runs its last healthy deployment',
    );
    expect(await type('skep ps demo')).toMatch(/shop_web +Healthy +4\/4 +nginx:stable-alpine/);
    expect(await type('skep deployments demo')).toMatch(/shop +RolledBack/);
    await type('skep set-image demo shop_web nginx:stable-alpine && skep wait demo --for Deployed');
  });

  it('back up the database', async () => {
    await runAdvice(demo.said(), SKEP.backUp('demo', 'shop_db'), type);
    await workspace.until('demo', 'backed up', ({ status }) => status.backupHistory?.[0]?.service === 'shop_db');
    expect(await type('skep events demo')).toContain('backup of shop_db by ');
  });

  it('scale a pool', async () => {
    await runAdvice(demo.said(), SKEP.scale('demo', 'web', 3), type);
    await workspace.until('demo', 'Ready with 4 nodes', (file) => isDeployed(file) && file.status.nodes.length === 4);
  });

  it('destroy a worker, which skep replaces', async () => {
    const before = namesOf(await workspace.statusOf('demo'));
    const lost = /Destroyed (\S+)\./.exec(await runAdvice(demo.said(), SKEP.crash('demo'), type))?.[1] ?? '';
    expect(before).toContain(lost);
    await workspace.until(
      'demo',
      'healed',
      (file) => isDeployed(file) && file.status.nodes.length === 4 && !namesOf(file).includes(lost),
    );
    expect(await type.said('skep crash demo nowhere; echo "exit $?"')).toMatch(/no node nowhere .*\nexit 2/);
  });

  it('upgrade every node, without a hold or an outage on the way', async () => {
    await runAdvice(demo.said(), SKEP.update('demo', 'engine.version', '29.7.2'), type);
    await type('skep wait demo');
    const { status } = (await workspace.statusOf('demo')) as StatusFile;
    expect(status.nodes.map(({ engine }) => engine)).toEqual(Array(4).fill('29.7.2'));
    expect(demo.said()).not.toMatch(/Held|shop_web is down/);
  });
});
