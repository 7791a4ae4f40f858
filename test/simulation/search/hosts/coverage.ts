import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { changesOf, reconcileEntriesOf, type TracedChange } from '../../../../src/simulation/trace.ts';
import type { About } from '../about.ts';

export const ABOUT: About = {
  'the engine of a manager is upgraded': { least: 200, isIn: (ran) => upgrades(ran).some(isOfManager) },
  'the engine of a worker is upgraded': { least: 200, isIn: (ran) => upgrades(ran).some((c) => !isOfManager(c)) },
  'a server restarts, for it needs it': {
    least: 50,
    isIn: (ran) => changesOf(ran.trace, 'restart-machine').length > 0,
  },
  'a server does not come back from its restart in time': {
    least: 5,
    isIn: (ran) => says(ran, /was rebooted at .* and is unreachable/),
  },
  'images that services left are removed': {
    least: 50,
    isIn: (ran) => changesOf(ran.trace, 'remove-images').length > 0,
  },
  'a host loses its power during its upgrade': { least: 10, isIn: isLostInUpgrade },
  'an upgrade is held, for one host has something in its way': { least: 5, isIn: (ran) => says(ran, /disk is full/) },
  'a host that is silent is taken out': { least: 20, isIn: (ran) => removals(ran).some(isSilent) },
  'the way to a task is restored': {
    least: 20,
    isIn: (ran) => changesOf(ran.trace, 'repair-forwarding-entries').length > 0,
  },
  'a service restarts, for its name is lost': {
    least: 5,
    isIn: (ran) =>
      reconcileEntriesOf(ran.trace).some(({ plan }) => plan.batch.some(({ kind }) => kind === 'restart-service')),
  },
  'a node does not reach a service, and the status says so': {
    least: 50,
    isIn: (ran) => reconcileEntriesOf(ran.trace).some(({ plan }) => plan.unreached !== undefined),
  },
  'a host is given back': { least: 20, isIn: (ran) => removals(ran).some((c) => !isSilent(c)) },
  'a swarm that people made is given to skep': { least: 50, isIn: (ran) => hasActed(ran, /is given to skep$/) },
  'a host is installed anew': { least: 50, isIn: (ran) => hasActed(ran, /installs .* anew/) },
  'a host of others stands in the document': {
    least: 50,
    isIn: ({ scenario }) => scenario.hosts?.some(({ of }) => of !== undefined) ?? false,
  },
};

type Traced = Pick<ScenarioResult, 'trace'>;
const upgrades = ({ trace }: Traced): readonly TracedChange[] => changesOf(trace, 'remake-machine');
const removals = ({ trace }: Traced): readonly TracedChange[] => changesOf(trace, 'remove-machine');

/** The host that a change is about. */
function hostOf({ hosts }: TracedChange) {
  return hosts?.before.find(
    (host) => JSON.stringify(hosts.after.find(({ id }) => id === host.id)) !== JSON.stringify(host),
  );
}

function isOfManager(change: TracedChange): boolean {
  const node = hostOf(change)?.membership?.node;
  return change.before?.swarms.some(({ peers }) => peers.some((peer) => peer.node === node)) ?? false;
}

/** Only the record changes then, since skep cannot reach the host. */
const isSilent = (change: TracedChange): boolean => hostOf(change) === undefined;

function isLostInUpgrade(ran: Traced): boolean {
  return upgrades(ran).some((change) => {
    const id = hostOf(change)?.id;
    const next = ran.trace.entries.find(
      (entry) => entry.at > change.at && entry.kind === 'act' && entry.what.startsWith(`${id} loses power`),
    );
    return next !== undefined && next.at - change.at < 15_000;
  });
}

const says = ({ trace }: Traced, what: RegExp): boolean =>
  reconcileEntriesOf(trace).some(({ plan }) => plan.holds.some(({ why }) => what.test(why)));
const hasActed = ({ trace }: Traced, what: RegExp): boolean =>
  trace.entries.some((entry) => entry.kind === 'act' && what.test(entry.what));
