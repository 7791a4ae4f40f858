import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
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
const suggestionsIn = (output: string): string[] =>
  /second terminal:\n((?: {2}.*\n)+)/.exec(output)?.[1]?.trimEnd().split('\n') ?? [];

describe('the suggestions of the simulated demo', () => {
  let workspace: Workspace;
  let type: Terminal;
  let demo: RunningCommand;
  let typedCount = 0;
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

  /** Types the next suggestion, which must be `command`. */
  function runAdviceInOrder(command: string): Promise<string> {
    const next = suggestionsIn(demo.said())[typedCount++] ?? '';
    return runAdvice(next, command, type);
  }

  it('start with a healthy cluster, and say so last', async () => {
    await expect.poll(() => demo.said().trim().split('\n').at(-1)).toMatch(/ Ready +3 of 3 nodes ready/);
  });

  it('scale a pool', async () => {
    await runAdviceInOrder(SKEP.scale('demo', 'web', 3));
    await workspace.until('demo', 'Ready with 4 nodes', (file) => isDeployed(file) && file.status.nodes.length === 4);
  });

  it('destroy a worker, which skep replaces', async () => {
    const before = namesOf(await workspace.statusOf('demo'));
    const lost = /Destroyed (\S+)\./.exec(await runAdviceInOrder(SKEP.crash('demo')))?.[1] ?? '';
    expect(before).toContain(lost);
    await workspace.until(
      'demo',
      'healed',
      (file) => isDeployed(file) && file.status.nodes.length === 4 && !namesOf(file).includes(lost),
    );
    expect(await type.said('skep crash demo nowhere; echo "exit $?"')).toMatch(/no node nowhere .*\nexit 2/);
  });

  it('upgrade every node, without a hold or an outage on the way', async () => {
    await runAdviceInOrder(SKEP.update('demo', 'engine.version', '29.7.2'));
    await type('skep wait demo');
    const { status } = (await workspace.statusOf('demo')) as StatusFile;
    expect(status.nodes.map(({ engine }) => engine)).toEqual(Array(4).fill('29.7.2'));
    expect(demo.said()).not.toMatch(/Held|shop_web is down/);
  });

  it('ship a version, break it, diagnose it and go back', async () => {
    expect(await runAdviceInOrder(SKEP.ps('demo'))).toContain('shop_web');
    await runAdviceInOrder(SKEP.setImage('demo', 'shop_web', 'nginx:stable-alpine'));
    await type('skep wait demo --for Deployed');
    await runAdviceInOrder(SKEP.setImage('demo', 'shop_web', 'nginx:fails'));
    await workspace.until('demo', 'failed', ({ status }) => stateOf(status, 'shop') === 'Failed');
    expect(await runAdviceInOrder(SKEP.explain('demo', 'shop_web'))).toContain('password');
    expect(await runAdviceInOrder(SKEP.rollback('demo'))).toContain('shop runs its last healthy deployment');
    expect(await type('skep ps demo')).toMatch(/shop_web +Healthy +4\/4 +nginx:stable-alpine/);
    expect(await type('skep deployments demo')).toMatch(/shop +RolledBack/);
    await runAdviceInOrder(SKEP.setImage('demo', 'shop_web', 'nginx:stable-alpine'));
    await type('skep wait demo --for Deployed');
  });

  it('leave the cluster healthy when all of them have been typed in order', async () => {
    expect(suggestionsIn(demo.said())).toHaveLength(typedCount);
    await workspace.until('demo', 'Healthy', ({ status }) =>
      status.conditions.some((condition) => condition.type === 'Healthy' && condition.status === 'True'),
    );
    expect(await type('skep status demo')).toMatch(/^\S demo +Ready +4 of 4 nodes ready/m);
  });

  it("pass the manual's jq check, which fails once the controller is dead", async () => {
    const manual = await readFile(new URL('../../docs/reference/status.md', import.meta.url), 'utf8');
    const recipe =
      /```sh\n(jq .*?)```/s
        .exec(manual)?.[1]
        ?.replace('prod.json', 'demo.json')
        .replaceAll('status/', `${workspace.status}/`) ?? 'false';
    const check = () => type.said(`${recipe}echo "exit $?"`);
    expect(await check(), await type('skep status demo')).toContain('exit 0');
    const heartbeatFile = join(workspace.status, '_controller.json');
    const heartbeat = JSON.parse(await readFile(heartbeatFile, 'utf8'));
    await demo.end();
    expect(await check()).toContain('exit 1');
    // A killed controller leaves its last heartbeat behind.
    await writeFile(heartbeatFile, JSON.stringify({ ...heartbeat, beatAt: new Date(Date.now() - 20_000) }));
    expect(await check()).toContain('exit 1');
  });
});
