import { describe, expect, it } from 'vitest';
import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../../../src/model/commands.ts';
import { packCopies } from '../../../../src/model/data/volumes.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';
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

/** The holds of a rollout whose destination has received data, in single decisions. */

const W3 = 'demo-web-0003';
const OTHER = { kind: 'volume', name: 'uploads' } as const;

/** The first worker is outdated, and the rollout has moved `rows` from it to the second. */
function afterMove(service: Partial<ServiceView> = {}, { dataNode = W2 as string, web = 2, moveData = true } = {}) {
  const spec = { ...BACKUPS, rollout: { moveData }, stacks: [{ name: 'shop', compose: ['shop.yaml'] }] };
  const hash = aDesired().pools[0].machineHash;
  const moves = [{ volumes: ['rows'], from: W1, to: W2, hash, at: START, retriedAt: 0, cancellations: 0 }];
  const rollout = { startedAt: 0, state: 'well', since: 0, weak: [], surgeFor: W1 as never, moves } as const;
  const world = aSituation({ managers: 1, web }, { workers: { web: 1 }, spec }, { rollout });
  return withMachine(withDatabase(world, dataNode, service), W1, { hash: 'v1:old', localData: [] });
}

const withService = (world: Situation, service: ServiceView): Situation =>
  withSwarm(world, { services: [...world.swarm.services, service] });

/** The source still has the data of a second service. */
function halfMoved(): Situation {
  const web = aService('shop_web', {
    localData: ['uploads'],
    constraints: [`node.hostname==${W1}`],
    labels: { [STACK_LABEL]: 'shop', 'skep.home': W1, 'skep.backup': 'none' },
  });
  const world = withMachine(withService(afterMove(), web), W1, { localData: [OTHER] });
  return withSwarm(world, { tasks: [...world.swarm.tasks, aTask(web.name, `n-${W1}`)] });
}

const holdOn = (node: string, world: Situation) => decide(world).holds.find(({ what }) => what.endsWith(node));
const commandsOn = (node: string, world: Situation) =>
  holdOn(node, world)?.nextSteps?.flatMap(({ command }) => command ?? []);

describe('the hold for the address of the source', () => {
  const PORTS = { ports: ['80/tcp'] };

  it('asks for no DNS change to a destination that is being terminated', () => {
    const world = withMachine(afterMove(PORTS, { web: 3 }), W2, {
      publicAddress: '192.0.2.2',
      leaving: { cause: 'terminating', at: START + 60 * MINUTE },
    });
    const hold = holdOn(W1, world);
    expect(hold?.why).toContain('its address');
    expect(JSON.stringify(hold)).not.toMatch(/192\.0\.2\.2|skep confirm/);
  });

  it('names the node to which the data has moved on', () => {
    const world = withMachine(afterMove(PORTS, { web: 3, dataNode: W3 }), W3, { publicAddress: '192.0.2.3' });
    expect(holdOn(W1, world)?.release).toContain('to 192.0.2.3,');
  });
});

describe('a source with data that has yet to move', () => {
  it('is advised to activate a destination that an operator has paused', () =>
    expect(commandsOn(W1, withMember(halfMoved(), W2, { availability: 'pause' }))).toEqual([
      REMEDIATION_COMMANDS.activate('demo', W2),
    ]));

  it('is not given up by a step for a destination that is down', () => {
    const world = withMachine(withMember(halfMoved(), W2, { state: 'down' }), W2, { engine: null, unhealthy: true });
    const hold = holdOn(W2, world);
    expect(hold?.release).toContain(REMEDIATION_COMMANDS.discardNodeData('demo', W2));
    expect(hold?.release).not.toContain('localData: Discard');
  });
});

describe('a source without current data', () => {
  it('is not held by a volume that an earlier move created without the label skep.data=discard of its mount', () => {
    const moved = afterMove({ localData: ['rows', 'cache'], discardedData: ['cache'] });
    const holdFor = (item: object) =>
      holdOn(W1, withMachine(moved, W1, { localData: [{ kind: 'volume', name: 'cache', ...item }] }))?.reason;
    expect([{ isReceived: true }, {}].map(holdFor)).toEqual([undefined, 'LocalDataHeld']);
  });

  it('is not advised to pin a global service that mounts the moved volume', () => {
    const data = packCopies([
      { source: 'rows', users: ['shop_db'], disk: { node: W1 }, mark: 'emptied' },
      { source: 'rows', users: ['shop_db'], disk: { node: W2 } },
    ]);
    const log = aService('shop_log', { mode: 'global', replicas: null, localData: ['rows'], readOnlyData: ['rows'] });
    const world = withMachine(withRecord(withService(afterMove(), log), { data }), W1, { localData: [VOLUME] });
    expect(holdOn(W1, world)?.why).toMatch(/global service shop_log .*remove that mount/);
  });

  it('needs no other node for a leftover volume, also without moveData', () => {
    const world = withSwarm(afterMove({}, { web: 1, dataNode: W1, moveData: false }), { services: [], tasks: [] });
    const drained = withMember(world, 'demo-managers-0001', { availability: 'drain' });
    expect(commandsOn(W1, withMachine(drained, W1, { localData: [OTHER] }))).toEqual([
      ON_SERVER.removeVolume('uploads'),
      REMEDIATION_COMMANDS.discardNodeData('demo', W1),
    ]);
  });
});

it('a destination whose volumes cannot be listed is held for a stopped service that is pinned to it', () => {
  const world = withSwarm(afterMove({ replicas: 0 }, { moveData: false }), { tasks: [] });
  const stale = withMachine(world, W2, { hash: 'v1:old', localData: [], hasStaleListing: true });
  expect(holdOn(W2, stale)?.why).toContain('volume rows of service shop_db');
});

it('a move is canceled if an operator gives up its destination meanwhile', () => {
  const world = withMachine(afterMove({}, { dataNode: W1 }), W1, { localData: [VOLUME] });
  const { labels } = world.swarm.members.find(({ hostname }) => hostname === W2) ?? {};
  const discarded = withMember(world, W2, { labels: { ...labels, 'skep.data': 'discard' } });
  const reasons = [world, discarded].map(
    (each) => decide(withMove(each, { rollout: { lastRequest: 0 } })).record.backups?.move?.why,
  );
  expect(reasons).toEqual([undefined, `${W2} has the label skep.data=discard`]);
});

it('a destination that runs a moved service is not removed as empty, although an operator has given it up', () => {
  const world = halfMoved();
  const { labels } = world.swarm.members.find(({ hostname }) => hostname === W2) ?? {};
  const { holds } = decide(withMember(world, W2, { labels: { ...labels, 'skep.data': 'discard' } }));
  expect(holds).toMatchObject([{ machine: W1, why: expect.stringContaining(`${W2} has the label`) }]);
});

it('a verification that fails for another service of the stack points to that service', () => {
  const unverified = { at: 0, since: 0, tasks: '', to: W2 };
  const data = packCopies([
    { source: 'rows', users: ['shop_db'], disk: { node: W1 }, mark: 'emptied', unverified },
    { source: 'rows', users: ['shop_db'], disk: { node: W2 } },
  ]);
  const down = aService('shop_kv', { labels: { [STACK_LABEL]: 'shop' } });
  const world = withRecord(withService(afterMove(), down), { data });
  const files = { kind: 'free', name: 'skep-replaced-shop_db_moved_19700101_000000-0' } as const;
  expect(commandsOn(W1, withMachine(world, W1, { localData: [VOLUME, files] }))?.[0]).toBe(
    SKEP.explain('demo', 'shop_kv'),
  );
});
