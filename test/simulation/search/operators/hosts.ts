import { seededRandom } from '../../../../src/base/random.ts';
import { ok } from '../../../../src/base/result.ts';
import { observe } from '../../../../src/controller/observe.ts';
import { adoptedRecord, labellingSteps } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { parseFile } from '../../../../src/model/cluster-spec/parse.ts';
import { type Desired, expand } from '../../../../src/model/desired.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import { createActions } from '../../../../src/providers/simulated/actions.ts';
import { noFaults } from '../../../../src/providers/simulated/faults.ts';
import { createSimulatedHosts } from '../../../../src/providers/simulated/hosts/provider.ts';
import type { SimulatedSshFailure } from '../../../../src/providers/simulated/world.ts';
import { type EventOutcome, pickTargetMachine } from '../../../../src/simulation/machine-failures.ts';
import { clusterOf, type Scenario, type ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import type { SimulatedSpecs } from '../../../../src/simulation/simulated-specs.ts';
import { OWNER, type Simulation } from '../../../../src/simulation/simulation.ts';
import { createHostActs } from './host-acts.ts';

type HostAct = Extract<
  ScenarioEvent,
  {
    kind:
      | 'outage'
      | 'reinstall'
      | 'hinder'
      | 'needs-restart'
      | 'left-images'
      | 'reboots'
      | 'no-login'
      | 'way-off'
      | 'adopt';
  }
>;

/** What ssh says when skep cannot log in to servers that run. */
const CLOSED: Readonly<Record<Extract<HostAct, { kind: 'no-login' }>['how'], SimulatedSshFailure>> = {
  key: { silence: { kind: 'login-refused' }, said: 'Permission denied (publickey).' },
  agent: { silence: { kind: 'ssh-not-started' }, said: 'there is no ssh was not found in PATH' },
  bastion: { silence: { kind: 'no-way', through: 'ops@bastion' }, said: 'Connection closed by UNKNOWN port 65535' },
  one: { silence: { kind: 'host-key-changed' }, said: 'its host key is not the one in known_hosts' },
};

/** Makes the servers of a story, and the swarm that people made of them, before any skep looks. */
export async function standUpHosts({ worlds }: Simulation, story: Scenario): Promise<void> {
  const { hosts, peoplesSwarm, files } = story;
  if (!hosts) return;
  const desired = desiredIn(Object.values(files)[0] ?? '');
  const swarm = peoplesSwarm && desired && { ...peoplesSwarm, options: { ...desired.swarm, ...desired.swarmOptions } };
  await createHostActs(worlds).standUp(clusterOf(story, 0) as ClusterName, OWNER, hosts, swarm || null);
}

function desiredIn(text: string): Desired | null {
  const [document] = parseFile('adopted.yaml', text).documents;
  const isGood = document?.spec && document.errors.length === 0;
  return isGood ? expand(document.spec, { path: 'adopted.yaml', line: 1, commit: null }) : null;
}

/** What happens to servers that were there before skep. */
export async function performOnHosts(
  sim: Simulation,
  documents: SimulatedSpecs,
  c: ClusterName,
  act: HostAct,
): Promise<EventOutcome> {
  if (act.kind === 'adopt') return adopt(sim, documents, c);
  const machine = pickTargetMachine(sim.worlds.read(c), 'role' in act ? act.role : 'any', act.roll);
  if (!machine) return { what: `${c}: no host for ${act.kind}` };
  const { id } = machine;
  const acts = createHostActs(sim.worlds);
  const off = () => createActions(sim.worlds).killMachine(c, id);
  switch (act.kind) {
    case 'no-login': {
      const isOne = act.how === 'one';
      await acts.close(c, isOne ? [id] : null, CLOSED[act.how]);
      return {
        what: `skep cannot log in to ${isOne ? id : 'any server'}: ${CLOSED[act.how].said}`,
        undo: () => acts.close(c, null, null),
        afterMs: act.ms,
      };
    }
    case 'way-off': {
      const others = (sim.worlds.read(c)?.machines ?? []).flatMap((other) => (other.id === id ? [] : other.id));
      await off();
      const said = `ssh: connect to host ${id} port 22: Connection timed out`;
      await acts.close(c, others, { silence: { kind: 'no-way', through: id }, said });
      const undo = async (): Promise<void> => {
        await acts.powerOn(c, id);
        await acts.close(c, null, null);
      };
      return { what: `${id} loses power, and the way to all others leads through it`, undo, afterMs: act.ms };
    }
    case 'outage':
      await off();
      return { what: `${id} loses power`, undo: () => acts.powerOn(c, id), afterMs: act.ms };
    case 'reinstall':
      await off();
      return { what: `somebody installs ${id} anew`, undo: () => acts.reinstall(c, id), afterMs: act.ms };
    case 'needs-restart': {
      const all = (sim.worlds.read(c)?.machines ?? []).map((one) => one.id);
      const ids = act.of === 'all' ? all : [id];
      await acts.askForRestart(c, ids, act.again);
      return { what: `${ids.join(', ')} need a restart${act.again ? ', and will after it too' : ''}` };
    }
    case 'left-images':
      await acts.leaveImages(c, id);
      return { what: `${id} is full of images` };
    case 'reboots': {
      await acts.bootIn(c, id, act.how === 'never' ? null : act.ms);
      const what = `the next restart of ${id} ${act.how === 'never' ? 'does not end' : `takes ${Math.round(act.ms / 1_000)} s`}`;
      return { what, undo: () => acts.powerOn(c, id), afterMs: act.ms };
    }
    case 'hinder':
      await acts.hinder(c, id, 'its disk is full');
      return { what: `the disk of ${id} is full`, undo: () => acts.hinder(c, id, null), afterMs: act.ms };
  }
}

/** Does the same as `skep adopt`, with a separate skep: labels first, then the record. */
async function adopt(
  { worlds, clock, random }: Simulation,
  documents: SimulatedSpecs,
  c: ClusterName,
): Promise<EventOutcome> {
  const desired = desiredIn(documents.text(`${c}.yaml`) ?? '');
  const swarmId = worlds.read(c)?.swarms[0]?.id;
  if (!desired || !swarmId || worlds.read(c)?.record) return { what: `skep adopt: there is nothing to adopt for ${c}` };
  const { signal } = new AbortController();
  const own = seededRandom(Math.floor(random.next() * 2 ** 32));
  const provider = createSimulatedHosts({ owner: OWNER, clock, worlds, random: own, faults: noFaults });
  const { spec, source } = desired;
  const ref = { cluster: c, spec, path: source.path, swarm: swarmId };
  const seen = await observe(ref, ok(null), provider, clock, signal);
  const swarm = seen.swarm.ok ? seen.swarm.value : null;
  if (swarm === null) return { what: `skep adopt: the swarm of ${c} is unreachable` };
  for (const { node: id, version, availability, labels } of labellingSteps(desired, seen)) {
    await provider.swarm.setNode(ref, swarm.through, { id, version }, { availability, labels }, signal);
  }
  const now = clock.now();
  const facts = { owner: OWNER, term: 0, writer: '0.4', listedAt: now, deletionsLastHour: 0, maxDeletions: 1 };
  const record = adoptedRecord(desired, swarm, { ...facts, unreachableSince: null }, now);
  await provider.records.swap(c, null, record, signal);
  return { what: `skep adopt: the swarm of ${c} is given to skep` };
}
