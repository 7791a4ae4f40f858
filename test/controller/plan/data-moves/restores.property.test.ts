import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import { containersOn } from '../../../../src/providers/simulated/containers.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { BACKUPS, HOME, labelled, mount, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { FILES } from './shop.ts';

/**
 * After a rollout's move of services that share volumes, an operator runs drawn restores, undos and returns, some of which
 * fail, and the destination is lost. The operator then follows the first printed step until the rollout ends. The simulated
 * disks judge the result. `SKEP_TEST_RESTORE_SEQUENCES` sets the number of sequences for each stack.
 */

const SEQUENCES = Number(process.env.SKEP_TEST_RESTORE_SEQUENCES ?? 2);
const MINUTE = 60_000;
/** One for each service, a return, a retry, and the removal of what each of three drawn commands has replaced. */
const MAX_STEPS = 10;

const UNSAVED = { ...HOME, 'skep.backup': 'none' };
const writes = (volume: string) => mount(volume, `/${volume}`);
const app = (labels: object, ...volumes: object[]) => ({ image: 'app:1', volumes, ...labelled(labels) });
const ROWS = mount('rows', '/rows', { read_only: true });
const [UPLOADS, ASSETS, QUEUE] = [writes('uploads'), writes('assets'), writes('queue')];
const db = postgres('rows', labelled(HOME));
const web = app(FILES, UPLOADS, ROWS);

/** Each stack with the mounts that may be empty between two restores, because a restored service and one without backups start. */
const STACKS: readonly (readonly [string, object, readonly string[]])[] = [
  ['a database', { db }, []],
  ['a reader of a database', { db, web }, ['shop_web shop_rows']],
  ['two such readers', { db, web, worker: web }, ['shop_web shop_rows', 'shop_worker shop_rows']],
  ['a reader without backups', { db, web: app(UNSAVED, UPLOADS, ROWS) }, ['shop_web shop_uploads']],
  ['a chain of sharers', { db, web, worker: app(UNSAVED, UPLOADS) }, ['shop_web shop_rows']],
  [
    'a database that mounts uploads',
    { db: { ...db, volumes: [...db.volumes, UPLOADS] }, web: app(FILES, UPLOADS) },
    ['shop_db shop_uploads'],
  ],
  [
    'a database that mounts uploads without backups',
    { db: { ...db, volumes: [...db.volumes, UPLOADS] }, web: app(UNSAVED, UPLOADS) },
    ['shop_db shop_uploads', 'shop_web shop_uploads'],
  ],
  ['a subset of volumes', { worker: app(FILES, UPLOADS), web: app(FILES, UPLOADS, ASSETS) }, []],
  ['overlapping volumes', { web: app(FILES, UPLOADS, ASSETS), worker: app(FILES, UPLOADS, QUEUE) }, []],
];

const commands = fc.record({
  kind: fc.constantFrom('restore', 'restore on the source', 'restore elsewhere', 'undo', 'return'),
  service: fc.nat(2),
  swap: fc.constantFrom('succeeds', 'succeeds', 'succeeds', 'succeeds', 'fails', 'fails unseen'),
  isBackedUpFirst: fc.boolean(),
});
const sequences = fc.record({
  commands: fc.array(commands, { minLength: 1, maxLength: 3 }),
  /** The destination is destroyed before the command with this index. */
  lossAt: fc.constantFrom(0, 0, 0, 1, 2),
});
type Command = typeof commands extends fc.Arbitrary<infer T> ? T : never;

async function afterSwitch(services: object) {
  const shop = await anOperatedShop(services, 2);
  const { world, backups, status } = shop;
  const names = Object.keys(services).map((name) => `shop_${name}`);
  const saved = names.filter((name) => backups()?.services[name]);
  shop.commit('second', {}, { ...BACKUPS, health: { unhealthyAfter: '5m' } });
  await shop.untilPhase('over');
  const { from = '', to = '' } = backups()?.move ?? {};
  const original = Object.keys(Object.assign({}, ...(world().copies?.at(-1)?.volumes ?? []).map(writesOnDestination)));
  function writesOnDestination(volume: string) {
    const machine = world().machines.find(({ id }) => id === to) ?? expect.fail(to);
    return sourceOn(machine, volume)?.writes;
  }
  const isBusy = () => status().backupRequests?.some(({ state }) => state !== 'Failed' && state !== 'Succeeded');
  return {
    ...{ ...shop, names, saved, to },
    lineOf({ kind, service }: Command): string {
      const name = saved[service % saved.length] ?? '';
      const elsewhere = shop.machines().find((id) => id.includes('web') && id !== from);
      return {
        restore: SKEP.restore('demo', name),
        'restore on the source': `${SKEP.restore('demo', name)} --to ${from}`,
        'restore elsewhere': `${SKEP.restore('demo', name)} --to ${elsewhere}`,
        undo: SKEP.undoRestore('demo', name),
        return: SKEP.returnToSource('demo', names[service % names.length] ?? '', from),
      }[kind];
    },
    /** Returns whether the command has succeeded. A failing swap lasts ten minutes, so the command does not wait for it. */
    async succeeds(line: string): Promise<boolean> {
      if (!line.startsWith('skep restore')) return (await shop.run(line)) === 0;
      const ended = backups()?.results?.length ?? 0;
      if ((await shop.run(`${line} --no-wait`)) !== 0) return false;
      await shop.until(() => backups()?.results?.length !== ended && !isBusy());
      return (backups()?.results ?? []).slice(ended).every(({ hasSucceeded }) => hasSucceeded);
    },
    /** The mounts of running containers that have none of the writes from before the move. */
    emptyMounts: () =>
      world().machines.flatMap((machine) =>
        containersOn(world(), machine).flatMap(({ isRunning, service, spec }) =>
          (isRunning ? spec.Mounts : []).flatMap(({ Source = '' }) => {
            const written = writesIn(world(), machine, sourceOn(machine, Source));
            return original.some((writer) => writer in written) ? [] : `${service} ${Source}`;
          }),
        ),
      ),
    firstStep: () =>
      problemsOf(status())
        .flatMap(({ nextSteps = [] }) => nextSteps)
        .find(({ command = '' }) => /^(skep (restore|retry|move|replaced .* --remove)|docker volume rm)/.test(command))
        ?.command,
    isDone: () => status().phase === 'Ready' && world().record?.rollout === null,
  };
}

describe('drawn restores after a move', () => {
  it.each(STACKS)('of %s start no sharer empty, and leave steps that work', async (_, services, mayBeEmpty) => {
    const property = fc.asyncProperty(sequences, async ({ commands, lossAt }) => {
      const shop = await afterSwitch(services);
      const typed: string[] = [];
      async function type(line: string): Promise<boolean> {
        typed.push(line);
        const hasSucceeded = await shop.succeeds(line);
        await shop.wait(10_000);
        expect(mayBeEmpty, typed.join('\n')).toEqual(expect.arrayContaining(shop.emptyMounts()));
        const isUnsavedEmpty =
          shop.emptyMounts().some((one) => one.endsWith('uploads')) && !shop.saved.includes('shop_web');
        if (isUnsavedEmpty) expect(shop.text(), typed.join('\n')).toContain('Do not restore shop_uploads');
        return hasSucceeded;
      }
      for (const [index, command] of commands.entries()) {
        if (command.isBackedUpFirst) await shop.wait(MINUTE);
        if (index === lossAt) {
          await shop.sim.acts.removeMachine(shop.sim.cluster, shop.to as MachineId);
          await shop.wait(MINUTE);
        }
        const run = () => type(shop.lineOf(command));
        await (command.swap === 'succeeds' ? run() : shop.withFailingSwaps(command.swap === 'fails unseen', run));
      }
      // Only the node knows whether a failed return has swapped the files in, and whether a restore has replaced them since.
      let mayReturnFail = commands.some(({ kind, swap }) => kind === 'return' && swap !== 'succeeds');
      for (let count = 0; ; count++) {
        await shop.wait(30_000);
        await shop.until(() => shop.isDone() || shop.firstStep());
        const step = shop.firstStep();
        // The removal of an outdated volume needs a shell on its node.
        if (shop.isDone() || !step?.startsWith('skep')) break;
        expect(count, typed.join('\n')).toBeLessThan(MAX_STEPS);
        if (await type(step)) continue;
        expect(mayReturnFail && step.includes('--undo --to'), typed.join('\n')).toBe(true);
        mayReturnFail = false;
      }
      expect(shop.running()?.sort(), typed.join('\n')).toEqual(shop.names.toSorted());
      expect(shop.emptyMounts(), typed.join('\n')).toEqual([]);
    });
    await fc.assert(property, { numRuns: SEQUENCES, endOnFailure: true });
  });
});
