import { LEASE_TIMES } from '../controller/loop/lease-times.ts';
import { startController } from './controller.ts';
import type { Performed } from './machine-failures.ts';
import { createProcess, type SimulatedProcess } from './process.ts';
import type { ScenarioEvent } from './scenario.ts';
import { count, OWNER, type Simulation } from './simulation.ts';

/** The controller processes. A supervisor restarts any that crash. */
export interface Controllers {
  start(): void;
  /** Kills all controllers and starts one with this owner. */
  startAs(owner: string): void;
  owner(): string;
  perform(
    act: Extract<ScenarioEvent, { kind: 'die' | 'suspend' | 'second-controller' | 'lease-gone' | 'move-folder' }>,
  ): Performed;
  /**
   * Resumes all processes and cancels pending crashes. Returns the virtual time in ms by which a restarted process will
   * hold the lease.
   */
  allWell(): number;
  end(): void;
}

/** The owner after a move. An owner's name is derived from its directory paths. */
const MOVED_OWNER = 'moved';
/** Maximum time until a crashed process's lease is taken over. */
const MAX_FAILOVER_MS = LEASE_TIMES.leaseMs + LEASE_TIMES.lookMs * (1 + LEASE_TIMES.lookJitter);

export function createControllers(sim: Simulation): Controllers {
  const processes: SimulatedProcess[] = [];
  /** Downtime after a crash, by process ID. */
  const downMs = new Map<string, number>();
  let started = 0;
  let backAt = 0;
  let isOver = false;
  let owner = OWNER;

  const note = (by: string, what: string): void => sim.note({ kind: 'life', at: sim.clock.monotonic(), by, what });

  function start(): void {
    started += 1;
    const id = `controller-${started}`;
    const process = createProcess(id, sim.clock, (call, side) => {
      count(sim.met, `death ${side} × ${call}`);
      note(id, `dies ${side} ${call}`);
      processes.splice(processes.indexOf(process), 1);
      const down = downMs.get(id) ?? 1_000;
      backAt = Math.max(backAt, sim.clock.monotonic() + down);
      void sim.clock.sleep(down).then(() => {
        if (!isOver) start();
      });
    });
    processes.push(process);
    note(id, 'starts');
    startController(sim, process, owner);
  }

  function startAs(another: string): void {
    for (const process of processes.splice(0)) {
      process.kill();
      note(process.id, 'ends');
    }
    owner = another;
    backAt = Math.max(backAt, sim.clock.monotonic());
    start();
  }

  return {
    start,
    startAs,
    owner: () => owner,
    perform(act) {
      if (act.kind === 'second-controller') {
        if (processes.length < 2) start();
        return { what: 'a second controller is started' };
      }
      if (act.kind === 'move-folder') {
        const isKept = sim.worlds.list().some((name) => sim.worlds.read(name)?.record);
        if (!isKept) return { what: 'skep manages nothing yet, and stays in its directory' };
        startAs(MOVED_OWNER);
        return { what: `skep starts in another directory, as owner ${MOVED_OWNER}` };
      }
      if (act.kind === 'lease-gone') {
        sim.lease.takeAway();
        return { what: 'the lease file is removed' };
      }
      const process = processes[Math.floor(act.roll * processes.length)];
      if (!process) return { what: 'no controller is running' };
      if (act.kind === 'die') {
        downMs.set(process.id, act.downMs);
        process.doom(act.calls, act.side, act.on);
        return { what: `${process.id} will crash ${act.side} its ${act.calls}th call${act.on ? ` of ${act.on}` : ''}` };
      }
      process.pause();
      const resume = async (): Promise<void> => process.resume();
      return { what: `${process.id} is suspended`, undo: resume, afterMs: act.ms };
    },
    allWell() {
      for (const process of processes) {
        process.resume();
        process.doom(Number.POSITIVE_INFINITY, 'before');
      }
      return backAt + MAX_FAILOVER_MS;
    },
    end() {
      isOver = true;
      for (const process of processes) process.kill();
    },
  };
}
