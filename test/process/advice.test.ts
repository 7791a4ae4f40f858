import { copyFile, cp, mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { SKEP } from '../../src/model/commands.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { describeSubmitFailure } from '../../src/model/installed/protocol.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { createActions } from '../../src/providers/simulated/actions.ts';
import { createWorldStore } from '../../src/providers/simulated/world-store.ts';
import { createWorkspace, type Workspace } from '../support/real-cluster/controller-process.ts';
import { openTerminal, type RunningCommand, type Terminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Somebody who knows nothing of skep types what it prints, one command after the other. The clusters are simulated; the
 * tests follow each other.
 */

const NO_DOCKER = 'unix:///nonexistent.sock';
const DEMO = 'demo' as ClusterName;

let workspace: Workspace;
let type: Terminal;
let controller: RunningCommand;

const document = () => join(workspace.specs, 'demo.yaml');
/** Types a line until it prints these words. */
const told = async (line: string, words: string): Promise<string> => {
  let text = '';
  await expect
    .poll(async () => (text = (await type.said(line)).replace(/\s+/g, ' ')), { interval: 1_000 })
    .toContain(words);
  return text;
};

const listen = async (): Promise<ReturnType<typeof createServer>> => {
  const server = createServer();
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  return server;
};

beforeAll(async () => {
  workspace = await createWorkspace();
  type = await openTerminal(workspace, NO_DOCKER);
});
afterAll(async () => {
  await controller?.end();
  await workspace?.remove();
});

it('the printed commands lead from an empty directory to a running cluster', async () => {
  const taken = await listen();
  const at = `127.0.0.1:${(taken.address() as AddressInfo).port}`;
  const first = await runAdvice(await type.said('skep status'), SKEP.run(), (line) =>
    type.keep(line, { SKEP_WEB: at }),
  );
  await expect.poll(first.said).toContain('to use another address');
  await first.end();
  await new Promise((closed) => taken.close(closed));
  controller = await runAdvice(first.said(), SKEP.runWithWeb(), (line) =>
    type.keep(line.replace('HOST:PORT', at), { SKEP_RESYNC: '1s' }),
  );
  const page = async (path: string) => (await (await fetch(`http://${at}/${path}`)).text()).replace(/<[^>]+>/g, '');
  await expect.poll(() => page('').catch(String)).toContain('No clusters yet');
  await runAdvice(await page(''), SKEP.upSimulated(), type);
  await workspace.untilPhase(DEMO, 'Ready');
  const uncertain = describeSubmitFailure({ kind: 'unknown', reason: 'the leader changed' }, DEMO);
  expect(await runAdvice(uncertain, SKEP.events(DEMO), type)).toContain('phase changed');
});

it('the commands printed with a refusal do what the user intended', async () => {
  await runAdvice(await type.said('skep scale demo default=6 --for 2h'), SKEP.scale(DEMO, 'default', '2..10'), type);
  const ranged = await type.said('skep scale demo default=6');
  await runAdvice(ranged, SKEP.scale(DEMO, 'default', 6, '2h'), type);
  await runAdvice(ranged, SKEP.update(DEMO, 'workers.default.count', 6), type);
  await runAdvice(await type('skep rebalance demo'), SKEP.status(), type);
  const aborted = await type('skep abort demo');
  await runAdvice(aborted, SKEP.rolloutNow(DEMO), type);
  await runAdvice(aborted, SKEP.retry(DEMO, 'rollout'), type);

  const renamed = await type.said('skep update demo --set metadata.name=shop');
  await runAdvice(renamed, SKEP.create('shop', document()), type);
  await workspace.untilPhase('shop', 'Ready');
  await copyFile(document(), join(workspace.state, 'demo.yaml'));
  await runAdvice(renamed, SKEP.rm(DEMO), (line) => type(line, DEMO));
  await workspace.untilPhase(DEMO, 'Deleted');
  await copyFile(join(workspace.state, 'demo.yaml'), document());
  await workspace.untilPhase(DEMO, 'Ready');

  await copyFile(document(), join(workspace.state, 'good.yaml'));
  await writeFile(
    document(),
    'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec: {colour: red}\n',
  );
  const wrong = await type.said('skep scale demo default=3');
  expect(await runAdvice(wrong, SKEP.validate(document()), type.said)).toContain('unknown key');
  await copyFile(join(workspace.state, 'good.yaml'), document());
});

it('the printed commands stop a deletion, end a pause, and confirm an intended deletion', async () => {
  await copyFile(document(), join(workspace.state, 'demo.yaml'));
  await workspace.uncommit('demo.yaml');
  const paused = await runAdvice(await told('skep explain demo', SKEP.pause(DEMO)), SKEP.pause(DEMO), type);
  await workspace.untilPhase(DEMO, 'Paused');
  await copyFile(join(workspace.state, 'demo.yaml'), document());
  await type('skep update demo --set spec.paused=true');
  const resumed = await runAdvice(paused, SKEP.resume(DEMO), type);
  await runAdvice(resumed, SKEP.update(DEMO, 'spec.paused', false), type);
  await workspace.untilPhase(DEMO, 'Ready');
  await type('skep update demo --set spec.deletionPolicy=Confirm --sync');
  await workspace.uncommit('demo.yaml');
  await runAdvice(await told('skep explain demo', SKEP.confirm(DEMO)), SKEP.confirm(DEMO), (line) => type(line, DEMO));
  await workspace.untilPhase(DEMO, 'Deleted');
});

it('the printed commands recover a lost quorum', async () => {
  const worlds = createWorldStore({ at: join(workspace.state, 'worlds'), clock: systemClock });
  const acts = createActions(worlds);
  const shop = 'shop' as ClusterName;
  await type('skep update shop --set spec.managers.count=3 --sync');
  const managers = () =>
    (worlds.read(shop)?.machines ?? []).flatMap(({ id, pool }) => (pool === 'managers' ? [id as MachineId] : []));
  const [one = '' as MachineId] = managers();
  await acts.removeMachine(shop, one);
  // For the moment until there is another one.
  const isTold = (file: StatusFile) => JSON.stringify(file).includes(SKEP.explain(shop));
  const alone = await workspace.until(shop, 'without a margin', isTold);
  await runAdvice(JSON.stringify(alone), SKEP.explain(shop), type);
  await workspace.untilPhase(shop, 'Ready');
  const [first, second, third] = managers();
  for (const id of [first, second]) await acts.removeMachine(shop, id as MachineId);
  const lost = await told('skep explain shop', 'skep recover shop --survivor');
  const back = await runAdvice(lost, SKEP.recover(shop, { survivor: third }), (line) => type(line, 'yes'));
  await runAdvice(back, SKEP.waitUntilReady(shop), type);
});

it('a moved directory resumes with its owner, and only one of two controllers manages the cluster, even after restarts', async () => {
  await controller.end();
  const moved = await createWorkspace();
  onTestFinished(() => moved.remove());
  await rm(moved.specs, { recursive: true });
  for (const room of ['specs', 'status', 'state'] as const) await rename(workspace[room], moved[room]);
  const there = await openTerminal(moved, NO_DOCKER);
  const stranger = await there.keep('skep run', { SKEP_RESYNC: '1s' });
  const isTold = (file: StatusFile) => file.status.because.includes('skep run --owner');
  const { status } = await moved.until('shop', 'told how', isTold);
  expect(await runAdvice(await there('skep explain shop'), SKEP.plan(), there)).toContain('shop');
  await stranger.end();
  const [, owner = ''] = /skep run --owner (\w+)/.exec(status.because) ?? [];
  const first = await runAdvice(status.because, SKEP.runAs(owner), there.keep);
  await moved.untilPhase('shop', 'Ready');

  // Somebody begins once more on another computer, and leaves the first one running.
  const other = await createWorkspace();
  onTestFinished(() => other.remove());
  await cp(moved.specs, other.specs, { recursive: true });
  await mkdir(other.state);
  await symlink(join(moved.state, 'worlds'), join(other.state, 'worlds'));
  const elsewhere = await openTerminal(other, NO_DOCKER);
  const unknown = await elsewhere.keep('skep run', { SKEP_RESYNC: '1s' });
  await other.until('shop', 'told how', isTold);
  await unknown.end();
  controller = await elsewhere.keep(SKEP.runAs(owner));
  const isHeld = (file: StatusFile) => file.status.because.includes('another skep controller manages it: process');
  await moved.until('shop', 'held, since another one keeps it', isHeld);
  await first.end();
  await rm(join(moved.status, 'shop.json'));
  const again = await there.keep(SKEP.runAs(owner));
  await moved.until('shop', 'held after a restart', isHeld);
  await other.untilPhase('shop', 'Ready');
  await controller.end();
  await runAdvice(await there('skep explain shop'), SKEP.resume('shop'), there);
  await moved.untilPhase('shop', 'Ready');
  controller = await elsewhere.keep(SKEP.runAs(owner));
  await other.until('shop', 'held on the other side', isHeld);
  await again.end();
});
