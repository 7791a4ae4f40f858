import { SKEP } from '../../../../src/model/commands.ts';
import type { NextStep } from '../../../../src/model/diagnosis.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import type { ClusterStatus } from '../../../../src/model/status/status.ts';
import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioContext } from '../../../../src/simulation/run-schedule.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { siteStatusIn } from '../../../../src/simulation/stacks/site.ts';
import { reconcileEntriesOf, type Trace, type Violation } from '../../../../src/simulation/trace.ts';
import { createDesk as createAuthorDesk } from '../edits/desk.ts';
import { noticesSince } from '../edits/exceptions.ts';
import { createOracle } from '../edits/oracle.ts';
import { shipImages } from '../operator/built-images.ts';
import { createDesk } from '../operator/desk.ts';
import { offersOf } from '../operator/offers.ts';
import { createScreen } from '../operator/screen.ts';
import { DATA, databaseNodeOf, exitingTasksOf, SITE } from './application.ts';
import { ROLLBACK_INVARIANTS } from './invariants.ts';
import { runningTasksOf, serviceIn } from './shop-trace.ts';

type Stack = NonNullable<ClusterStatus['stacks']>[number];
type RollbackCommand = Extract<ScenarioEvent, { kind: 'rollback-command' }>;

const CLUSTER = 'alpha' as ClusterName;
const NEVER = new AbortController().signal;
/** A controller needs this long to pause a node that it has seen down. */
const FENCE_MS = 2_000;
/** How long a task that is going to exit runs at most. */
const EXIT_INTERVAL_MS = 12_000;
/** The exit of one hold can lead to another: of a rollback, of a failed version, and of a major version. */
const MAX_EXITS = 4;
/** The commands that ask for the cluster's name. */
const ASKS_FIRST = / --as-is | --undo$| --lost-node |^skep move /;

const EXITED = { desired: 'shutdown', state: 'failed', changesAt: null, detail: 'task: non-zero exit (1)' };

const commandsOf = (steps: readonly NextStep[] = []): readonly string[] =>
  steps.flatMap(({ command }) => command ?? []);

/** Runs the application's tasks, and types the commands of its operator into the real command line. */
export function createReleaseOperator(stage: ScenarioContext) {
  const { sim, documents, controllers, actions } = stage;
  const desk = createDesk(sim, documents);
  const screen = createScreen(sim, desk, controllers);
  const { status, say, rest, commit } = createAuthorDesk(stage, CLUSTER);
  const startedAt = sim.clock.now() - sim.clock.monotonic();
  const violations: Violation[] = [];
  const oracle = createOracle((invariant, at, why) => void violations.push({ invariant, at: at - startedAt, why }));
  const report = (invariant: 'R3' | 'R4', why: string) =>
    violations.push({ invariant, at: sim.clock.monotonic(), why });
  const world = () => sim.worlds.read(CLUSTER);
  const shop = (): Stack | undefined => status()?.stacks?.find(({ name }) => name === 'shop');
  const followJournal = (): void => oracle.follow(world()?.journal?.events ?? []);
  /** The command line runs beside the schedule, one command at a time. */
  let typing = Promise.resolve();
  let [pending, isOver] = [0, false];

  async function runTasks(): Promise<void> {
    for (; !isOver; await sim.clock.sleep(EXIT_INTERVAL_MS)) {
      const current = world();
      if (!current || (current.journal && exitingTasksOf(current).length === 0)) continue;
      await sim.worlds.change(CLUSTER, null, NEVER, ({ world: draft }) => {
        if (!draft) return;
        draft.journal ??= { events: [], running: [] };
        for (const task of exitingTasksOf(draft)) Object.assign(task, EXITED, { crashedAt: draft.at });
      });
    }
  }
  void runTasks();

  function type(command: string, isAdvice = false): void {
    pending += 1;
    typing = typing.then(async () => {
      followJournal();
      if (/ --(as-is|upgrade) /.test(command)) oracle.decide(DATA, 'other format');
      if (/ --undo$| --lost-node /.test(command)) oracle.decide(DATA, 'older data');
      const waits = command.startsWith('skep rollback ') ? ['--timeout', '5s'] : [];
      if (command.startsWith('skep restore ')) waits.push('--no-wait');
      const confirms = ASKS_FIRST.test(command) ? ['--yes-i-know', CLUSTER] : [];
      const { code, text } = command.startsWith(SKEP.deploy(CLUSTER))
        ? await shipImages(stage, CLUSTER)
        : await screen.type([...command.split(' ').slice(1), ...waits, ...confirms]);
      say(`${command} exits with ${code}: ${text.trim().replaceAll('\n', ' ')}`);
      if (isAdvice && code === 0)
        sim.record({ kind: 'followed', at: sim.clock.monotonic(), command, refusal: null, offersAlternative: false });
      if (isAdvice && /unknown (option|command)|missing required/.test(text)) report('R3', `${command}: ${text}`);
      pending -= 1;
    });
  }

  function commandOf(
    { command, roll }: RollbackCommand,
    { nextSteps, rollbackTargets = [] }: Stack,
  ): string | undefined {
    const oneOf = <T>(items: readonly T[]): T | undefined => items[Math.floor(roll * items.length)];
    const accepts = (roll * 100) % 1 < 0.5 ? ` --yes-i-know ${CLUSTER}` : '';
    const service = oneOf(rollbackTargets[0]?.steps ?? [])?.service;
    const current = status();
    const ofData = (current ? offersOf(current) : []).filter((offer) => /^skep (move|restore) /.test(offer.command));
    return {
      'data-advice': oneOf(ofData)?.command,
      rollback: SKEP.rollback(CLUSTER, 'shop') + accepts,
      earlier: SKEP.rollback(CLUSTER, 'shop', { to: oneOf(rollbackTargets)?.id }) + accepts,
      service: service && SKEP.rollback(CLUSTER, 'shop', { services: [service] }) + accepts,
      cancel: SKEP.rollback(CLUSTER, 'shop', { cancel: true }),
      retry: SKEP.retry(CLUSTER, 'stack/shop'),
      advice: oneOf(commandsOf(nextSteps)),
    }[command];
  }

  /** Takes an exit that the hold names, and that loses no data. False if it names none. */
  function takeSafeExit({ nextSteps = [], rollback, alternativeChange }: Stack): boolean {
    const safeSteps = nextSteps.filter(({ losesData }) => !losesData);
    const commands = commandsOf(safeSteps);
    // The other exit of a held rollback starts an older image on the data.
    const command = commands.find((one) => !rollback || one.endsWith(' --cancel'));
    // The safe step of a held major version that has no command is to return the files to the version of the data.
    const mayReturn = alternativeChange !== undefined && safeSteps.length > commands.length;
    const data = status()?.volumes?.find(({ users, state }) => users.includes('shop_db') && state !== 'Superseded');
    const major = mayReturn ? data?.contents.split(' ')[1] : undefined;
    if (major && !rollback) {
      const what = `the files return to PostgreSQL ${major}`;
      sim.record({ kind: 'act', at: sim.clock.monotonic(), action: 'edit', what });
      commit((documents.text(`${CLUSTER}.yaml`) ?? '').replace(/postgres:[\d.]+/, `postgres:${major}`));
    } else if (command) type(command, true);
    return command !== undefined || major !== undefined;
  }

  async function finishTyping(): Promise<void> {
    while (pending > 0) await sim.clock.step(1_000);
  }

  async function leaveHolds(): Promise<void> {
    for (let exits = 0, held = shop(); held?.state === 'Held'; exits += 1, held = shop()) {
      const { because } = held;
      if (exits === MAX_EXITS) return void report('R3', `the exits do not end the hold: ${because}`);
      if (!takeSafeExit(held)) return void report('R3', `no exit retains the data: ${because}`);
      await finishTyping();
      await rest(() => shop()?.because !== because);
    }
  }

  /** A site that responds with 500 for a minute, and is checked, is an error of its cluster. */
  async function checkSite(): Promise<void> {
    const isBroken = (): boolean => siteStatusIn(world(), new URL(SITE)) === 500;
    if (!isBroken()) return;
    await sim.clock.step(60_000);
    const isReported = status()?.httpChecks?.some(({ state }) => state === 'Failing');
    if (isBroken() && !isReported) report('R4', 'shop_web responds with 500, and no check is failing');
  }

  return {
    async perform(
      event:
        | RollbackCommand
        | Extract<ScenarioEvent, { kind: 'cut-database' | 'drop-connections' | 'ship-images' | 'restart-engines' }>,
    ): Promise<EventOutcome> {
      if (event.kind === 'ship-images') return { what: (await shipImages(stage, CLUSTER, event.images)).text };
      const [current, stack] = [world(), shop()];
      if (event.kind === 'rollback-command') {
        const command = stack && commandOf(event, stack);
        if (command) type(command, event.command.endsWith('advice'));
        return { what: `shop is ${stack?.state}, and the operator types ${command ?? 'nothing'}` };
      }
      if (event.kind === 'restart-engines') {
        for (const { id } of current?.machines ?? []) await actions.restartEngine(CLUSTER, id, event.how);
        return { what: `every engine starts again after a ${event.how}` };
      }
      if (event.kind === 'drop-connections') {
        await sim.worlds.change(CLUSTER, null, NEVER, ({ world: draft }) => {
          const web = serviceIn(draft, 'shop_web');
          for (const task of web ? runningTasksOf(draft, web) : [])
            Object.assign(task, EXITED, { crashedAt: draft?.at });
        });
        return { what: 'each replica of shop_web exits' };
      }
      const id = current && databaseNodeOf(current);
      if (!id) return { what: 'the database is down already' };
      await actions.cutOff(CLUSTER, id);
      return {
        what: `${id} is partitioned, with the database`,
        undo: () => actions.heal(CLUSTER, id),
        afterMs: event.ms,
      };
    },
    /** Call once the faults have stopped and the cluster is at rest. */
    async end(): Promise<void> {
      await finishTyping();
      await checkSite();
      await leaveHolds();
      isOver = true;
      desk.clear();
    },
    judge(trace: Trace): readonly Violation[] {
      followJournal();
      const avoidable = violations.filter((violation) => !isUnfenceable(violation, trace));
      if (avoidable.length < violations.length) say('exception unfenced');
      return [...avoidable, ...Object.values(ROLLBACK_INVARIANTS).flatMap(({ check }) => check(trace))];
    },
  };
}

/**
 * Whether a task overlapped its replacement after a partition that no controller could fence, because it had crashed,
 * and the next one has reported that.
 */
function isUnfenceable({ invariant, at, why }: Violation, trace: Trace): boolean {
  const [, service] = /^(\S+) starts .* while \1 runs there$/.exec(why) ?? [];
  const { entries } = trace;
  const cut = entries.findLast((entry) => entry.kind === 'act' && entry.action?.startsWith('cut') && entry.at <= at);
  if (invariant !== 'D1' || !service || !cut) return false;
  const looks = reconcileEntriesOf(trace).flatMap(({ at: lookedAt, observed: { swarm } }) =>
    swarm.ok && swarm.value && lookedAt >= cut.at ? { ...swarm.value, at: lookedAt } : [],
  );
  const crashes = entries.filter((entry) => entry.kind === 'life' && cut.at <= entry.at && entry.at <= at);
  const couldFence = looks.some(
    (look) =>
      look.members.some(({ state }) => state === 'down') &&
      look.at + FENCE_MS < at &&
      !crashes.some((crash) => look.at <= crash.at && crash.at < look.at + FENCE_MS),
  );
  // An update may start a second replacement beside the same container, after the report of the first.
  const isReported = noticesSince(entries, cut.at).some(
    ({ kind, what }) => kind === 'TwoWriters' && what.includes(service),
  );
  return crashes.length > 0 && !couldFence && isReported;
}
