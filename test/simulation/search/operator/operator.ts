import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import { isEngineUp } from '../../../../src/providers/simulated/reach.ts';
import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioContext } from '../../../../src/simulation/run-schedule.ts';
import type { OperatorOptions, ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { PATHS } from '../../../../src/simulation/simulation.ts';
import { createHostActs } from '../operators/host-acts.ts';
import { performOnHosts } from '../operators/hosts.ts';
import { withAdvisedCommands } from './advised-commands.ts';
import { shipImages } from './built-images.ts';
import { createDesk } from './desk.ts';
import { leaveSwarm, typeInSwarm } from './docker.ts';
import { type Offer, offeredIn, offersOf, withOption } from './offers.ts';
import { effectsOf, firstButton, formOf } from './page.ts';
import { type Answer, createScreen } from './screen.ts';

/** After so many deeds the operator goes home, so that a schedule comes to rest. */
const MOST_DEEDS = 12;
/** The operator also stops this long after the last fault, so that a final retry can fail before the schedule ends. */
const STAYS_MS = 30 * 60_000;
/** A refusal may say what has to happen first. That need not be a command. */
const SAYS_WHEN = /run this again/i;
/** A refusal may name another command, which the operator types at once. */
const MOST_REFUSALS = 4;

/** Knows nothing of swarms, and does what skep says: types the first command, and presses the first button. */
export interface Operator {
  /** Somebody else opens a form of the page, and sends it later as it was. */
  openForm(cluster: ClusterName, form: Extract<ScenarioEvent, { kind: 'old-form' }>): Promise<EventOutcome>;
  end(): Promise<void>;
}

export async function createOperator(
  { scenario, sim, documents, actions, controllers }: ScenarioContext,
  options: OperatorOptions,
): Promise<Operator> {
  const desk = createDesk(sim, documents);
  const screen = createScreen(sim, desk, controllers);
  const clusters = Object.keys(scenario.files).map((path) => path.replace(/\.yaml$/, ''));
  const now = (): number => sim.clock.monotonic();
  let isOver = false;

  /** The first step that a status offers. */
  function read(): Offer | null {
    for (const name of clusters) {
      const file = sim.tree.text(`${PATHS.status}/${name}.json`);
      const [offer] = file ? offersOf(JSON.parse(file).status, options.allowsDataMoves) : [];
      if (offer) return offer;
    }
    return null;
  }

  async function follow(offer: Offer): Promise<void> {
    let next: Offer | null = offer;
    for (let tries = 0; next !== null && tries < MOST_REFUSALS; tries += 1) {
      const typed: Offer = next;
      const { command } = typed;
      const { code, text, advised } = await withAdvisedCommands(() => type(typed));
      next = code === 0 ? null : (offeredIn(text, advised, command) ?? withOption(command, text));
      const refusal = code === 0 ? null : text.trim().replaceAll('\n', ' ');
      sim.record({
        kind: 'followed',
        at: now(),
        command,
        refusal,
        offersAlternative: next !== null || SAYS_WHEN.test(text),
      });
    }
  }

  async function type({ command, on }: Offer): Promise<Answer> {
    const [, name, inSwarm] = /^skep docker (\S+) -- (.*)$/.exec(command) ?? [];
    if (name && inSwarm) return typeInSwarm(sim, actions, name, inSwarm);
    const [cluster] = clusters as ClusterName[];
    if (cluster && (await startsThose(cluster, command))) return { code: 0, text: '' };
    if (command.startsWith('docker swarm leave') && on && cluster) return leaveSwarm(sim, cluster, on as MachineId);
    if (command.startsWith('skep deploy') && cluster) return shipImages({ sim, documents }, cluster);
    if (command.startsWith('skep adopt ') && cluster) {
      await performOnHosts(sim, documents, cluster, { cluster: 0, kind: 'adopt' });
      return { code: 0, text: '' };
    }
    return command.startsWith('skep ') ? screen.type(command.split(' ').slice(1)) : { code: 0, text: '' };
  }

  /**
   * skep asks to start servers that are off, before it speaks of giving them up. So the operator does that, and gives up
   * only those that run.
   */
  async function startsThose(cluster: ClusterName, command: string): Promise<boolean> {
    const lost = / --lost (\S+)/.exec(command)?.[1]?.split(',') ?? [];
    const machines = sim.worlds.read(cluster)?.machines ?? [];
    const off = machines.filter((machine) => lost.includes(machine.id) && !isEngineUp(machine));
    for (const { id } of off) await createHostActs(sim.worlds).powerOn(cluster, id);
    return off.length > 0;
  }

  /** False: the page shows no button. */
  async function press(): Promise<boolean> {
    const button = firstButton(await screen.open(''));
    const form = button === null ? null : formOf(await screen.open(button));
    if (button === null || form === null) return false;
    const page = await screen.open(button, form);
    const refusal = /role="alert">([^<]*)/.exec(page)?.[1]?.trim() ?? null;
    sim.record({ kind: 'followed', at: now(), command: `the button ${button}`, refusal, offersAlternative: false });
    return true;
  }

  const statuses = (): string => clusters.map((name) => sim.tree.text(`${PATHS.status}/${name}.json`)).join();

  async function work(): Promise<void> {
    let idle = '';
    for (let deeds = 0; deeds < MOST_DEEDS;) {
      await sim.clock.sleep(options.everyMs);
      if (isOver || now() > scenario.quietAt + STAYS_MS) return;
      // Where there was nothing to do, there is nothing until something changes.
      if (statuses() === idle) continue;
      const hasPressed = options.at === 'page' && (await press());
      const offer = hasPressed ? null : read();
      if (offer !== null) await follow(offer);
      if (hasPressed || offer !== null) deeds += 1;
      else idle = statuses();
    }
  }
  const working = work();

  return {
    async openForm(cluster, { button, ms }) {
      const path = `clusters/${cluster}/do/${button}`;
      const opened = await screen.open(path);
      const form = formOf(opened);
      const what = `somebody opens the form of ${path}`;
      if (form === null) return { what: `${what}, and it has no button` };
      async function send(old: Readonly<Record<string, string>>): Promise<void> {
        const means = effectsOf(await screen.open(path));
        // The page answers with another page only where it refuses.
        const isTaken = (await screen.open(path, old)) === '';
        if (isTaken) sim.record({ kind: 'old-form', at: now(), cluster, named: effectsOf(opened), means });
      }
      return { what: `${what}, and leaves it open`, undo: () => send(form), afterMs: ms };
    },
    async end() {
      isOver = true;
      await sim.clock.until(() => isSettled(working), Number.POSITIVE_INFINITY);
      desk.clear();
    },
  };
}

const isSettled = (work: Promise<void>): Promise<boolean> =>
  Promise.race([work.then(() => true), new Promise<boolean>((go) => setImmediate(() => go(false)))]);
