import type { Move } from '../../../../src/model/data/move.ts';
import { isAwaitingRestore } from '../../../../src/model/policy/pinned-node.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { reconcileEntriesOf } from '../../../../src/simulation/trace.ts';
import type { About } from '../about.ts';

const isEver = ({ trace }: ScenarioResult, check: (move: Move) => boolean): boolean =>
  reconcileEntriesOf(trace).some(({ observed: { record } }) => {
    const move = record.ok && record.value?.backups?.move;
    return move ? check(move) : false;
  });

const works = ({ trace }: ScenarioResult) =>
  reconcileEntriesOf(trace).flatMap(({ observed: { record } }) => (record.ok && record.value?.backups?.work) || []);

const isWaitingForData = (service: ServiceView): boolean => isAwaitingRestore(service) && service.replicas !== 0;

export const ABOUT: About = {
  'old backups are removed': { least: 400, isIn: (ran) => works(ran).some(({ act }) => act.kind === 'forget') },
  'a service is stopped for a backup': {
    least: 400,
    isIn: (ran) => works(ran).some(({ act }) => act.kind === 'backup' && act.sources !== undefined),
  },
  'files are restored': { least: 60, isIn: (ran) => works(ran).some(({ act }) => act.kind === 'swap') },
  'a service waits for a restore': {
    least: 120,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(
        ({ observed: { swarm } }) => swarm.ok && swarm.value?.services.some(isWaitingForData),
      ),
  },
  'a service waits because its server was reinstalled': {
    least: 20,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(({ observed: { record } }) =>
        Object.values((record.ok && record.value?.data?.volumes) || {}).some((copies) =>
          copies.some(({ mark }) => mark === 'lost'),
        ),
      ),
  },
  'a service waits because its stack was renamed': {
    least: 40,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(({ plan }) => plan.backups?.some(({ renamedFrom }) => renamedFrom)),
  },
  'a service moves with its data': { least: 700, isIn: (ran) => isEver(ran, ({ phase }) => phase === 'aside') },
  'services that share a volume move together': {
    least: 50,
    isIn: (ran) => isEver(ran, ({ phase, others }) => phase === 'aside' && others !== undefined),
  },
  'a rollout moves a service': {
    least: 40,
    isIn: (ran) => isEver(ran, ({ phase, rollout }) => phase === 'aside' && rollout !== undefined),
  },
  'a move is given up': { least: 50, isIn: (ran) => isEver(ran, ({ phase }) => phase === 'tidy') },
  'a service goes on where it was': { least: 20, isIn: (ran) => isEver(ran, ({ phase }) => phase === 'return') },
  'the work of a move fails': { least: 50, isIn: (ran) => isEver(ran, ({ trouble }) => trouble !== undefined) },
};
