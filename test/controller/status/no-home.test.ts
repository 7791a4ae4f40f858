import { describe, expect, it } from 'vitest';
import { leftBehind } from '../../../src/controller/plan/drains/left-behind.ts';
import { noticesOf } from '../../../src/controller/status/notices.ts';
import { sharedVolumeNotices } from '../../../src/controller/status/shared-volumes.ts';
import { unpinnedServiceNotices } from '../../../src/controller/status/unpinned-notices.ts';
import { commandStep, losingData, remediedBy } from '../../../src/model/diagnosis.ts';
import { STACK_LABEL } from '../../../src/model/stack.ts';
import type { LocalDataItem } from '../../../src/model/swarm/local-data-item.ts';
import type { Member, ServiceView } from '../../../src/model/swarm/swarm-view.ts';
import { aDesired, aService, aTask } from '../../support/planner/builders.ts';
import { aSituation, seen, withMachine } from '../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const FOLDER = { kind: 'folder', name: '/srv/db' } as const;

/** A database on w1, of two workers. */
function noticed(over: Partial<ServiceView> = {}, pool: object = {}, localData: readonly LocalDataItem[] = []) {
  const workers = [{ name: 'web', count: 2, ...pool }];
  const world = withMachine(aSituation({ managers: 1, web: 2 }, { spec: { workers } }), W1, { localData });
  const services = [aService('db', { localData: ['db-data'], ...over })];
  const swarm = { ok: true, value: { ...world.swarm, services, tasks: [aTask('db', `n-${W1}`)] } } as const;
  return unpinnedServiceNotices(seen(world, { swarm }), aDesired({ spec: { workers } }));
}

describe('the notices about a service that runs on w1, while w2 has a volume of the same name', () => {
  const W2 = 'demo-web-0002';
  function notices(nodes: readonly string[], over: Partial<ServiceView> = {}) {
    const world = withMachine(aSituation({ managers: 1, web: 2 }, {}), W2, {
      localData: [{ kind: 'volume', name: 'db-data' }],
    });
    const services = [aService('db', { localData: ['db-data'], replicas: 1, ...over })];
    const swarm = { ok: true, value: { ...world.swarm, services, tasks: [aTask('db', `n-${W1}`)] } } as const;
    const record = { ...world.record, volumes: { db: { volumes: ['db-data'], nodes } } };
    const all = noticesOf(seen(world, { swarm }), null, record).filter(({ kind }) => kind !== 'OlderAgent');
    // Only once the earlier node is gone may a step keep the service on w1, and it must be marked as losing data.
    const isLoss = (step: { losesData?: boolean | undefined }) =>
      step.losesData && /^lost is no longer/.test(all[0]?.cure ?? '');
    const advice = all.map(({ cure, nextSteps, ...rest }) => [
      rest,
      nextSteps?.filter((step) => !isLoss(step)) ?? cure,
    ]);
    expect(JSON.stringify(advice), 'w1 may have an empty copy').not.toMatch(/hostname==demo-web-0001|skep.data: home/);
    return all;
  }

  it('say where the earlier volume is, and how to return to it', () => {
    expect(notices([W2])).toEqual([
      {
        kind: 'VolumeLeft',
        subject: { kind: 'Service', name: 'db' },
        what: `db runs on ${W1}, but its earlier volume db-data is on ${W2}`,
        ...remediedBy(
          commandStep(
            'to return to that data, run ',
            `skep docker demo -- service update --constraint-add node.hostname==${W2} db`,
          ),
          losingData(`to continue without that data, remove the earlier volume on ${W2}`),
        ),
      },
    ]);
    const deployment = { specHash: '', monitorMs: 0, startedAt: null };
    expect(notices([W2], { deployment })[0]?.cure).toContain(`add node.hostname==${W2} to deploy.placement`);
  });

  it('say that the node with the earlier volume is gone', () => {
    expect(notices(['lost'])[0]?.cure).toMatch(/^lost is no longer in the swarm: restore a backup of db/);
  });

  it('choose no node if the service moved before skep saw it', () => {
    expect(notices([W1])).toMatchObject([
      { kind: 'NoHome', cure: expect.stringContaining(`a volume on ${W2}: check`) },
    ]);
  });
});

describe('two services that mount one host path on different nodes', () => {
  const inStack = (name: string) => ({ labels: { [STACK_LABEL]: name } });
  const PINNED = { constraints: [`node.hostname==${W1}`] };

  it.each<[string, Partial<ServiceView>, Partial<ServiceView>, boolean]>([
    ['one is pinned', PINNED, {}, true],
    [
      'one is a database, and the other reads it',
      { image: 'postgres:17', databaseData: ['/srv/db'] },
      { localData: [], readOnlyData: ['/srv/db'] },
      true,
    ],
    ['neither is', {}, {}, false],
    ['the other has several replicas', PINNED, { replicas: 2 }, false],
    ['they are in different stacks', PINNED, inStack('blog'), false],
  ])('get VolumeSplit only if the path is known to be local: %s', (_, first, second, isReported) => {
    const { swarm, machines } = aSituation({ managers: 1, web: 2 }, {});
    const common = { localData: ['/srv/db'], ...inStack('shop') };
    const services = [aService('a', { ...common, ...first }), aService('b', { ...common, ...second })];
    const tasks = [aTask('a', `n-${W1}`), aTask('b', 'n-demo-web-0002')];
    const notice = { kind: 'VolumeSplit', what: expect.stringContaining('/srv/db') };
    expect(sharedVolumeNotices({ ...swarm, services, tasks }, machines, 0)).toMatchObject(isReported ? [notice] : []);
  });
});

describe('the drain of a node with a bind mount', () => {
  it.each([
    [{}, ['/srv/db', 'data']],
    [{ 'skep.data': 'shared' }, ['data']],
  ])('would leave behind, with the labels %j: %j', (labels, data) => {
    const { swarm } = aSituation({ managers: 1, web: 2 }, {});
    const member = swarm.members.find(({ hostname }) => hostname === W1) as Member;
    const services = [aService('db', { localData: ['/srv/db', 'data'], labels })];
    const tasks = [aTask('db', member.id)];
    expect(leftBehind({ machine: null, member }, { ...swarm, services, tasks })).toMatchObject([{ data }]);
  });
});

describe('the NoHome notice', () => {
  it('names a service that may start without its volume, with the command that pins it to its node', () => {
    expect(noticed()).toEqual([
      {
        kind: 'NoHome',
        what: `these services may start on another node with an empty volume, for example after a node failure: db without db-data of ${W1}`,
        ...remediedBy(
          commandStep('', `skep docker demo -- service update --constraint-add node.hostname==${W1} db`),
          losingData(
            commandStep(
              'or if its data may be lost, ',
              'skep docker demo -- service update --label-add skep.data=discard db',
            ),
          ),
        ),
      },
    ]);
  });

  it('shows the compose file change for a stack service', () => {
    const deployment = { specHash: '', monitorMs: 0, startedAt: null };
    const cureFor = (labels: ServiceView['labels']) => noticed({ deployment, labels })[0]?.cure;
    expect(cureFor({})).toContain(`in the compose file of db, add node.hostname==${W1} to its`);
    expect(cureFor({ 'skep.deployed': 'd1' }), 'skep deploys it').toContain(
      'add skep.data: home to its deploy.labels;',
    );
  });

  it('names a service with a bind mount', () => {
    const [notice] = noticed({ localData: ['/srv/db'] }, {}, [FOLDER]);
    expect(notice?.what).toContain(`db without /srv/db of ${W1}, unless that is shared storage`);
  });

  it.each<[string, Parameters<typeof noticed>]>([
    ['is pinned to its node', [{ constraints: [`node.hostname==${W1}`] }]],
    ['has several replicas on a bind mount', [{ localData: ['/srv/db'], replicas: 2 }, {}, [FOLDER]]],
    ['has its volume on a file server', [{}, {}, [{ kind: 'free', name: 'db-data' }]]],
    ['has discardable data', [{ labels: { 'skep.data': 'discard' } }]],
    ['runs in a pool whose data is discardable', [{}, { localData: 'Discard' }]],
  ])('omits a service that %s', (_, change) => expect(noticed(...change)).toEqual([]));
});
