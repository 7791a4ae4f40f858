import { seededRandom } from '../../../../src/base/random.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import type { ClusterStatus } from '../../../../src/model/status/status.ts';
import { snapshotsIn } from '../../../../src/providers/simulated/data-work.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import type { ScenarioContext } from '../../../../src/simulation/run-schedule.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';
import { builtImageOf, noApplication, renderStacks, usersOf } from './application.ts';
import {
  accept,
  areHarmless,
  declaresCopyEach,
  followAdvice,
  isAmbiguous,
  isQuestion,
  removedWithEdits,
  returnsUnrecognizably,
} from './decisions.ts';
import { createDesk } from './desk.ts';
import { EDITS, HARMLESS } from './edits.ts';
import { describeUnreported, isReported, noticesSince } from './exceptions.ts';
import { createOracle, type Report } from './oracle.ts';

type AuthorEvent = Extract<ScenarioEvent, { kind: 'change-files' | 'commit' | 'operate' }>;
type Stack = NonNullable<ClusterStatus['stacks']>[number];

/** A hold can be followed by another one. */
const MAX_REACTIONS = 4;
const NEVER = new AbortController().signal;

/** Edits and commits a cluster's Compose files, reacts to holds, and has the oracle judge what happens to the data. */
export function createAuthor(stage: ScenarioContext, cluster: ClusterName) {
  const { sim, scenario } = stage;
  const document = JSON.parse(scenario.files[`${cluster}.yaml`] ?? '');
  const hasBackups = document.spec.backups !== undefined;
  const startedAt = sim.clock.now() - sim.clock.monotonic();
  const violations: Violation[] = [];
  const report: Report = (invariant, at, why) => void violations.push({ invariant, at: at - startedAt, why });
  const desk = createDesk(stage, cluster);
  const oracle = createOracle(report, isRetained);
  const format = scenario.stackOptions?.format === 'Compose' ? 'Compose' : 'Stack';
  const world = () => sim.worlds.read(cluster);
  const journal = () => world()?.journal?.events ?? [];
  const followJournal = (): void => oracle.follow(journal());

  let app = noApplication(format, scenario.stackOptions?.edition === 2);
  /** The last application that was deployed completely, and whether the cluster still runs just that. */
  let deployed = structuredClone(app);
  let isCalm = true;
  /** The edits since then. */
  let edits: string[] = [];
  const history: string[] = [];
  /** A later deployment may rightly be held: a confirmation let Docker choose a node, or an upgrade's files were reverted. */
  let isUnresolved = false;
  let isUpgrading = false;
  /** See `removedWithEdits`. */
  let withUnseenEdits: readonly string[] = [];

  const isDeclared = ({ name }: Stack): boolean => app.services.some(({ stack }) => stack === name);
  const awaitingIn = ({ backups = [] }: ClusterStatus) => backups.filter(({ state }) => state === 'AwaitingRestore');
  const isDeployed = (status: ClusterStatus): boolean =>
    (status.stacks ?? []).every(({ state }) => state === 'Healthy') && awaitingIn(status).length === 0;
  const isUnused = (data: string): boolean => usersOf(app, data).length === 0;
  const roleOfService = (name: string) => app.services.find(({ stack, key }) => `${stack}_${key}` === name)?.role;
  const startsSoFar = (): number =>
    journal().filter((event) => event.kind === 'start' && !/_job\d/.test(event.service)).length;

  /** Like `skep deploy`, before it writes the files. */
  async function sendImages(): Promise<void> {
    const images = app.services.flatMap((service) => builtImageOf(service, app) ?? []);
    if (images.length === 0) return;
    const received = Object.fromEntries(images.map((image) => [image, sim.clock.now()]));
    await sim.worlds.change(cluster, null, NEVER, (draft) => {
      for (const machine of draft.world?.machines ?? [])
        machine.shippedImages = { ...received, ...machine.shippedImages };
    });
  }

  async function commit(): Promise<void> {
    await sendImages();
    const options = scenario.stackOptions ?? {};
    const stacks = renderStacks(app).map((stack) => ({ ...stack, ...options }));
    desk.commit(JSON.stringify({ ...document, spec: { ...document.spec, stacks } }));
  }

  function edit(name: string, roll: number): string {
    followJournal();
    const hostnames = (world()?.machines ?? []).map(({ id }) => id);
    const nodeOf = (data: string) => hostnames.find((id) => id === oracle.latest(data)?.place.disk);
    const dice = diceOf(seededRandom(Math.floor(roll * 2 ** 32)));
    const edited = structuredClone(app);
    const what = !isAmbiguous([...edits, name]) && EDITS[name]?.({ app: edited, dice, hasBackups, hostnames, nodeOf });
    if (returnsUnrecognizably(edited, deployed, oracle)) return `the edit ${name} would disguise a dismissed service`;
    app = edited;
    if (what) for (const list of [edits, history]) list.push(name);
    return what ? `edit ${name}: ${what}` : `no service allows the edit ${name}`;
  }

  /** Waits for skep, and confirms the removal of stacks. That is no decision about their data. */
  async function rest(isExpected?: (status: ClusterStatus) => boolean): Promise<void> {
    const removalsIn = (status?: ClusterStatus) =>
      (status?.stacks ?? []).filter((one) => !isDeclared(one) && one.change);
    const isOver = (status: ClusterStatus) => removalsIn(status).length > 0 || (isExpected?.(status) ?? true);
    for (let round = 0; round < MAX_REACTIONS; round += 1) {
      await desk.rest(isOver, (status) => removalsIn(status).length > 0);
      const removals = removalsIn(desk.status());
      if (removals.length === 0) break;
      for (const { name, change = '' } of removals)
        await desk.request(`confirm: remove ${name}`, 'confirm-change', { change });
    }
    followJournal();
    const status = desk.status();
    if (!status || !isDeployed(status)) return;
    withUnseenEdits = [...withUnseenEdits, ...removedWithEdits(app, deployed)].filter(isUnused);
    deployed = structuredClone(app);
    isCalm = true;
    edits = [];
    isUpgrading = false;
    oracle.forgetDecisions();
  }

  async function expectDeployment(what: string): Promise<void> {
    const question = () => desk.status()?.stacks?.find((one) => one.state === 'Held' && isQuestion(one, app, oracle));
    const isOver = (current: ClusterStatus) => isDeployed(current) || question() !== undefined;
    await rest(isOver);
    for (let round = 0; round < MAX_REACTIONS; round += 1) {
      const held = question();
      if (!held) break;
      desk.say('a harmless commit is asked about an unused volume');
      await confirm(held, true);
      await rest(isOver);
    }
    const status = desk.status();
    if (!status || isDeployed(status)) return;
    const stack = status.stacks?.find(({ state }) => state !== 'Healthy');
    const why = stack ? `${stack.name} is ${stack.state}: ${stack.because}` : awaitingIn(status)[0]?.because;
    report('D6', sim.clock.now(), `after ${what}, ${why}`);
  }

  /** The services of a retained stack keep running, next to their successors. */
  function isRetained(service: string): boolean {
    const isDeclaredStack = app.services.some(({ stack }) => service.startsWith(`${stack}_`));
    return document.spec.deletionPolicy === 'Retain' && !isDeclaredStack;
  }

  const hasRetainedStack = (): boolean => oracle.running().some(({ service }) => isRetained(service));

  async function confirm(stack: Stack, isAsItIs: boolean): Promise<void> {
    const { name, because, change, alternativeChange } = stack;
    const digest = (isAsItIs ? alternativeChange : undefined) ?? change ?? alternativeChange ?? '';
    const isUpgrade = alternativeChange !== undefined && digest === change;
    isUnresolved ||= because.includes('would start on any node') || hasRetainedStack();
    isUpgrading ||= isUpgrade;
    accept(stack, app, oracle, isUpgrade);
    await desk.request(`confirm${isUpgrade ? ' the upgrade' : ''}: ${name} is held: ${because}`, 'confirm-change', {
      change: digest,
    });
  }

  async function restore(service: string, isEmpty: boolean): Promise<void> {
    const offered = desk.status()?.backups?.find((backup) => backup.service === service)?.snapshot?.id;
    const snapshot = snapshotsIn(world() as World).find(({ id }) => id === offered);
    const data = roleOfService(service)?.data ?? '';
    if (!isEmpty && !snapshot) return;
    oracle.decide(data, isEmpty ? 'other data' : 'older data');
    const fields = snapshot && !isEmpty ? { service, snapshot } : { service, empty: true as const };
    const request = await desk.request(`restore ${service}${isEmpty ? ' --empty' : ''}`, 'restore', fields);
    await rest(({ backupRequests = [] }) => backupRequests.some((one) => one.id === request));
  }

  /** @param isConfirmed a confirmed change was deployed and failed. Its service may have written to its new volume. */
  async function revert(startsBefore: number | null, isConfirmed = false): Promise<void> {
    desk.say('the files are reverted');
    isUnresolved ||= isUpgrading;
    const isUntouched = startsBefore === startsSoFar();
    app = { ...structuredClone(deployed), names: app.names };
    if (!isConfirmed) oracle.forgetDecisions();
    await commit();
    await (isUntouched ? expectDeployment('a revert of files that started no task') : rest());
  }

  /** @param isPartial only a service that the last deployment has removed or renamed returns */
  async function rollBack({ name, hash, rollbackTargets }: Stack, isPartial = false): Promise<void> {
    isCalm = false;
    const { service } = (isPartial && rollbackTargets?.[0]?.steps.find(({ action }) => action === 'create')) || {};
    await desk.request(`rollback ${name}${service ? ` --service ${service}` : ''}`, 'rollback', {
      change: `${name}.${hash}`,
      until: sim.clock.now() + 60_000,
      ...(service && { services: [service] }),
    });
    await rest();
  }

  async function commitAndReact(reaction: Extract<AuthorEvent, { kind: 'commit' }>['reaction']): Promise<void> {
    const harmless = isCalm && !isUnresolved && !hasRetainedStack() && areHarmless(edits, history, app);
    const harmful = edits.filter((name) => !(name in HARMLESS));
    const isSingle = isCalm && edits.length === 1 && withUnseenEdits.every(isUnused) && !hasRetainedStack();
    let startsBefore = isCalm ? startsSoFar() : null;
    isCalm = false;
    desk.say(`commit, ${harmless ? 'harmless' : 'not harmless'}`);
    await commit();
    if (reaction === 'hurry') return void (await sim.clock.step(7_000));
    if (harmless) return expectDeployment(edits.join(', '));
    await rest();
    for (let round = 0; round < MAX_REACTIONS && !isCalm && reaction !== 'ignore'; round += 1) {
      const status = desk.status();
      const stacks = (status?.stacks ?? []).filter(isDeclared);
      const held = stacks.find(
        ({ state, change, alternativeChange }) => state === 'Held' && (change ?? alternativeChange),
      );
      const [awaiting] = status ? awaitingIn(status) : [];
      const failed = stacks.find(({ state }) => state === 'Failed');
      if (reaction === 'revert') return revert(startsBefore);
      startsBefore = null;
      if (awaiting) await restore(awaiting.service, reaction === 'confirm');
      else if (held && reaction === 'follow' && followAdvice(held, app, deployed, oracle)) {
        desk.say(`the files follow the advice: ${held.because}`);
        await commit();
        await (isSingle && round === 0 ? expectDeployment(`${harmful.join()} and the advice of its hold`) : rest());
      } else if (
        held &&
        !declaresCopyEach(app) &&
        (reaction === 'confirm' || (held.change && held.alternativeChange))
      ) {
        await confirm(held, reaction === 'confirm');
        await rest((next) => !next.stacks?.some((one) => one.state === 'Held' && one.because === held.because));
      } else if (failed && reaction === 'follow' && round === 0) await rollBack(failed);
      else return revert(null, reaction === 'confirm' && failed !== undefined);
    }
  }

  /**
   * Cuts off a worker that has data. If its services are pinned, the next commit happens meanwhile. Otherwise Docker
   * starts them elsewhere, which skep cannot prevent and must report.
   */
  async function partition(dice: Dice, isPinned: boolean): Promise<void> {
    const dataOn = (id: string) =>
      oracle
        .running()
        .filter(({ machine }) => machine === id)
        .map(({ role }) => role.data);
    const staysPut = (data: string): boolean => usersOf(deployed, data).some(({ isHome }) => isHome);
    const candidates = (world()?.machines ?? []).filter(
      ({ id, pool }) => pool === 'web' && dataOn(id).length > 0 && dataOn(id).every(staysPut) === isPinned,
    );
    if (candidates.length === 0 || !isCalm) return;
    const { id } = dice.pick(candidates);
    desk.say(`partition of ${id}`);
    if (!isPinned)
      oracle.notePartition(
        id,
        dataOn(id).filter((data) => !staysPut(data)),
      );
    await stage.actions.cutOff(cluster, id);
    // It outlasts the controller's faults, because only a running controller can fence the node.
    const healed = sim.clock.sleep(dice.between(70_000, 120_000), NEVER).then(() => stage.actions.heal(cluster, id));
    isCalm = false;
    await sim.clock.step(isPinned ? dice.between(0, 25_000) : 150_000);
    if (isPinned) return;
    await healed;
    await rest();
  }

  async function operate({ command, roll }: Extract<AuthorEvent, { kind: 'operate' }>): Promise<void> {
    const dice = diceOf(seededRandom(Math.floor(roll * 2 ** 32)));
    const { stacks = [], backups = [] } = desk.status() ?? {};
    const saved = backups.filter(({ service, snapshot }) => snapshot && roleOfService(service));
    const movable = deployed.services.filter(
      ({ isHome, role }) => isHome && !usersOf(app, role?.data).some(({ node }) => node),
    );
    followJournal();
    if (command === 'rollback' && stacks.length > 0) {
      const { name } = dice.pick(stacks);
      const current = () => desk.status()?.stacks?.find((stack) => stack.name === name);
      await rollBack(current() as Stack, roll < 0.4);
      const held = current();
      if (held?.state !== 'Held') return;
      await (dice.chance(0.5) && held.change ? confirm(held, true) : desk.request('retry', 'retry', {}));
      await rest(() => current()?.because !== held.because);
    } else if (command === 'partition' || command === 'lose-node') await partition(dice, command === 'partition');
    else if (command === 'restore' && saved.length > 0) await restore(dice.pick(saved).service, false);
    else if (command === 'move' && movable.length > 0 && hasBackups) {
      const { stack, key } = dice.pick(movable);
      const [service, to] = [`${stack}_${key}`, dice.pick(world()?.machines ?? []).id];
      await desk.request(`move ${service} ${to}`, 'move', { service, to, limitMs: 5 * 60_000 });
      await rest();
    }
  }

  /** A schedule is shorter than a day, so the nightly backup never comes. */
  async function takeFirstBackups(): Promise<void> {
    const unsaved = (desk.status()?.backups ?? []).filter(({ way, snapshot }) => way && !snapshot);
    for (const { service } of unsaved) await desk.request(`backup ${service}`, 'save', { service });
    if (unsaved.length > 0) await rest();
  }

  /** Asks for a backup of all data that has had one. */
  async function checkBackups(): Promise<void> {
    followJournal();
    for (const { data, services: running } of oracle.backedUp()) {
      // The service with the label may be down while another one writes its volume.
      const labelled = usersOf(app, data).flatMap(({ stack, key, backup, fails }) =>
        backup && fails ? `${stack}_${key}` : [],
      );
      const services = [...new Set([...running, ...labelled])];
      const since = sim.clock.now();
      for (let attempt = 0; attempt < 3 && !oracle.hasBackupSince(data, since); attempt += 1) {
        for (const service of services) await desk.request(`backup ${service}`, 'save', { service });
        await desk.rest(undefined, () => {
          followJournal();
          return oracle.hasBackupSince(data, since);
        });
      }
      const answer = desk.status()?.backupRequests?.findLast(({ service }) => services.includes(service))?.message;
      // A backup needs a running task, so skep only has to say that there is none.
      if (labelled.some((service) => answer?.startsWith(`no task of ${service} is running`))) continue;
      if (!oracle.hasBackupSince(data, since) && oracle.backedUp().some((one) => one.data === data))
        report('D5', sim.clock.now(), `${data} of ${services.join(', ')} had backups, and gets none now: ${answer}`);
    }
  }

  return {
    async perform(event: AuthorEvent): Promise<{ readonly what: string }> {
      if (!world()?.journal)
        await sim.worlds.change(cluster, null, NEVER, (draft) => {
          if (draft.world) draft.world.journal = { events: [], running: [] };
        });
      if (event.kind === 'change-files') return { what: edit(event.edit, event.roll) };
      if (event.kind === 'operate') await operate(event);
      else await commitAndReact(event.reaction);
      if (isCalm) await takeFirstBackups();
      const stacks = (desk.status()?.stacks ?? []).map(({ name, state, because }) => `${name} is ${state}: ${because}`);
      return { what: stacks.join('; ') || 'there is no stack' };
    },
    /** Call once the faults have stopped and the cluster is at rest. */
    end: checkBackups,
    judge(): readonly Violation[] {
      followJournal();
      for (const exception of oracle.exceptions()) {
        desk.say(`exception ${exception.name}`);
        if (!isReported(exception, noticesSince(sim.entries, exception.at - startedAt)))
          report('D7', exception.at, describeUnreported(exception));
      }
      return violations;
    },
  };
}
