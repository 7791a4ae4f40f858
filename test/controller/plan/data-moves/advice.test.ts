import { describe, expect, it } from 'vitest';
import { moveOf } from '../../../../src/controller/status/move.ts';
import { noticesOf } from '../../../../src/controller/status/notices.ts';
import type { StatusInput } from '../../../../src/controller/status/status-input.ts';
import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../../../src/model/commands.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import { packCopies, type VolumeCopy } from '../../../../src/model/data/volumes.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, type Situation, seen, withMachine, withMember } from '../../../support/planner/worlds.ts';
import {
  BACKUPS,
  decide,
  MINUTE,
  VOLUME,
  W1,
  W2,
  withDatabase,
  withMove,
  withRecord,
  withSwarm,
} from '../moves/move-world.ts';

/** What skep reports and advises around a move, in single decisions. */

const SETTLED = { startedAt: 0, state: 'well', since: 0, weak: [] } as const;
const IN_SHOP = { [STACK_LABEL]: 'shop' };
const UNREACHABLE = { ok: false, problem: { kind: 'unreachable', what: W2, detail: 'no login' } } as const;

/** The first worker is outdated, and the second is its replacement. */
function aRollout(dataNode: string, spec: object = {}, service: Partial<ServiceView> = {}): Situation {
  const stacks = [{ name: 'shop', compose: ['shop.yaml'] }];
  const declared = { workers: { web: 1 }, spec: { ...BACKUPS, rollout: { moveData: true }, stacks, ...spec } };
  const world = aSituation({ managers: 1, web: 2 }, declared, { rollout: { ...SETTLED, surgeFor: W1 as never } });
  const outdated = withMachine(withDatabase(world, dataNode, service), W1, { hash: 'v1:old', localData: [VOLUME] });
  return withMachine(outdated, W2, { createdAt: START - MINUTE });
}

const withService = (world: Situation, service: ServiceView, ...nodes: readonly string[]): Situation =>
  withSwarm(world, {
    services: [...world.swarm.services, service],
    tasks: [...world.swarm.tasks, ...nodes.map((node) => aTask(service.name, `n-${node}`))],
  });

/** The record has a copy of `rows` on each worker. */
const withCopies = (world: Situation, first: Partial<VolumeCopy>, second: Partial<VolumeCopy> = {}): Situation =>
  withRecord(world, {
    data: packCopies([
      { source: 'rows', users: ['shop_db'], disk: { node: W1 }, ...first },
      { source: 'rows', users: ['shop_db'], disk: { node: W2 }, ...second },
    ]),
  });

function withAttempt(world: Situation, why?: string, hash: string = aDesired().pools[0].machineHash): Situation {
  const attempt = { volumes: ['rows'], from: W1, to: W2, hash, at: START, retriedAt: 0, cancellations: 0 };
  return withRecord(world, { rollout: { ...SETTLED, moves: [{ ...attempt, ...(why && { why }) }] } });
}

const DELIVERED: Partial<Move> = { phase: 'over', isWhole: true, finalVersion: 1, stoppedAt: START - MINUTE };
const afterFailedAside = (world: Situation): Situation =>
  withCopies(withMove(world, { ...DELIVERED, trouble: 'no login' }), { mark: 'superseded' });

const holdOn = (node: string, world: Situation) => decide(world).holds.find(({ what }) => what.endsWith(node));
const commandsOn = (node: string, world: Situation) =>
  holdOn(node, world)?.nextSteps?.flatMap(({ command }) => command ?? []);

describe('a rollout with moveData', () => {
  it('holds a source that an operator has paused', () => {
    const world = withMember(aRollout(W1, { workers: [{ name: 'web', count: 2 }] }), W1, { availability: 'pause' });
    expect(commandsOn(W1, world)).toEqual([REMEDIATION_COMMANDS.activate('demo', W1)]);
  });

  it('waits for a running job for at most a day', () => {
    const job = aService('shop_cron', { mode: 'replicated-job', localData: ['rows'], labels: IN_SHOP });
    const world = withService(aRollout(W1), job, W1);
    expect(holdOn(W1, world)).toBeUndefined();
    expect(holdOn(W1, withMachine(world, W2, { createdAt: START - 1_440 * MINUTE }))?.why).toContain('job shop_cron');
  });

  it('keeps the hold of a failed aside after a retry that cannot run without spec.backups', () => {
    const retry = {
      id: 'r',
      kind: 'retry',
      subject: 'rollout',
      by: 'ada',
      at: START,
      reason: null,
      until: null,
    } as const;
    const world = withRecord(withAttempt(afterFailedAside(aRollout(W2, { backups: undefined }))), { intents: [retry] });
    expect(commandsOn(W1, world)).toContain(SKEP.firstBackup('demo', 'REPOSITORY'));
  });

  it('needs no backup of a volume whose data may be discarded', () => {
    const labels = { ...IN_SHOP, 'skep.data': 'discard' };
    const web = aService('shop_web', { localData: ['rows', 'cache'], labels });
    const worlds = [
      aRollout(W1, {}, { localData: ['rows', 'cache'], discardedData: ['cache'] }),
      withService(aRollout(W1), web, W1),
    ];
    expect(worlds.map((world) => decide(world).record.backups?.move?.phase)).toEqual(['copy', 'copy']);
  });

  it('advises no other backup label for a database with a second volume', () => {
    const database = { localData: ['rows', 'more'], databaseData: ['rows'], labels: { 'skep.backup': 'postgres' } };
    expect(holdOn(W1, aRollout(W1, {}, database))?.why).toMatch(/no backup covers more.*skep.backup: files/);
  });
});

describe('the hold of a node with a volume that no service seems to use there', () => {
  const removal = ON_SERVER.removeVolume('rows');
  const back = SKEP.returnToSource('demo', 'shop_db', W1);

  it('advises no removal of the volume of a later replica', () => {
    const slots = aService('shop_kv', { replicas: 2, localData: ['kv-{{.Task.Slot}}'], labels: IN_SHOP });
    const world = withMachine(withService(aRollout(W2), slots, W2, W1), W1, {
      localData: [{ kind: 'volume', name: 'kv-2' }],
    });
    expect(holdOn(W1, world)?.why).toContain('more than one replica');
    expect(commandsOn(W1, withSwarm(world, { tasks: [] }))).not.toContain(ON_SERVER.removeVolume('kv-2'));
  });

  it('advises the removal of a discardable volume that has moved', () =>
    expect(commandsOn(W1, aRollout(W2, {}, { discardedData: ['rows'] }))).toContain(removal));

  it('advises no removal of an earlier copy if the current one is lost on a node that is up', () => {
    const commands = commandsOn(W1, withCopies(aRollout(W2), { mark: 'superseded' }, { mark: 'lost' }));
    expect(commands).toContain(SKEP.status('demo'));
    expect(commands).not.toContain(removal);
  });

  it('offers the return to files that were not set aside, before their removal', () =>
    expect(commandsOn(W1, afterFailedAside(aRollout(W2)))?.slice(0, 2)).toEqual([back, removal]));

  it('offers that return first although the service has since run on other data', () => {
    const world = afterFailedAside(aRollout(W2));
    const failedAside = { ...(world.record.backups?.move ?? expect.fail('there is no move')), dataOn: '' };
    const diverged = withCopies(world, { mark: 'superseded', failedAside });
    expect(holdOn(W1, diverged)?.nextSteps?.[0]).toMatchObject({
      command: back,
      text: expect.stringContaining('either choice loses writes'),
    });
  });

  it('offers a later backup before those files if the destination is down', () => {
    const world = withMember(afterFailedAside(aRollout(W2)), W2, { state: 'down' });
    const commands = commandsOn(W1, world);
    expect(commands?.slice(1, 3)).toEqual([SKEP.restoreLostNode('demo', W2), back]);
  });

  it('advises the removal of the download of a canceled move', () => {
    const world = withMachine(withAttempt(aRollout(W1), 'no login', 'v1:other'), W2, {
      hash: 'v1:other',
      localData: [VOLUME],
    });
    expect(commandsOn(W2, world)).toEqual([removal, REMEDIATION_COMMANDS.discardNodeData('demo', W2)]);
  });

  it('names the files of a move whose services were removed', () => {
    const world = withSwarm(withCopies(aRollout(W2), { mark: 'emptied' }), { services: [], tasks: [] });
    expect(commandsOn(W1, world)).toContain(SKEP.listReplaced('demo'));
  });
});

it('a destination with a termination notice is advised to move its data back to the outdated source', () => {
  const workers = withMember(aRollout(W2), 'demo-managers-0001', { availability: 'drain' });
  const moved = withCopies(workers, { mark: 'emptied', unverified: { at: START, since: START, tasks: '' } });
  const world = withMachine(moved, W2, { leaving: { cause: 'terminating', at: START + 60 * MINUTE } });
  expect(commandsOn(W2, world)).toContain(SKEP.move('demo', 'shop_db', W1));
});

describe('the status after the switch', () => {
  it('has no move back from a destination whose work cannot be observed', () => {
    const { record } = withMove(aRollout(W2), { ...DELIVERED, phase: 'aside' });
    const backups = { services: {}, ...record.backups, move: withMove(aRollout(W2), DELIVERED).record.backups?.move };
    const moveBackWith = (helper: object) =>
      moveOf({
        record: { ...record, backups },
        observed: seen(aRollout(W2), { data: { helper, repositoryError: null } as never }),
      } as StatusInput).move?.moveBack;
    expect([{ ok: true, value: null }, UNREACHABLE].map(moveBackWith)).toEqual([
      SKEP.move('demo', 'shop_db', W1),
      undefined,
    ]);
  });

  it('advises no return to the earlier volume while a pause keeps the record from following the data', () => {
    const data = packCopies([{ source: 'rows', users: ['shop_db'], disk: { node: W1 } }]);
    const world = withRecord(aRollout(W2), { data });
    const isReported = (each: Situation) =>
      noticesOf(seen(each), null, each.record).some(({ kind }) => kind === 'VolumeLeft');
    expect([world, withMove(world, { ...DELIVERED, phase: 'aside' })].map(isReported)).toEqual([true, false]);
  });
});
