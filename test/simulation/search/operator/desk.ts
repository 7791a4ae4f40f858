import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../../src/base/clock.ts';
import type { SimulatedSpecs } from '../../../../src/simulation/simulated-specs.ts';
import { PATHS, type Simulation } from '../../../../src/simulation/simulation.ts';

/**
 * The directory in which the operator types. Commands and the web page read real files, and the controllers of a
 * simulation write into memory, so the files are copied whenever one of them takes its turn. Time stands still meanwhile.
 */
export interface Desk {
  readonly at: string;
  /** For programs that run here: while one sleeps, the simulation goes on. */
  readonly clock: Clock;
  /** Does something here while time stands still. */
  use<T>(act: () => Promise<T>): Promise<T>;
  clear(): void;
}

export function createDesk(sim: Simulation, documents: SimulatedSpecs): Desk {
  const at = mkdtempSync(join(tmpdir(), 'skep-operator-'));
  let goToSleep = (): void => {};
  function wakeUp(): void {
    sim.people.idle = new Promise((resolve) => {
      goToSleep = resolve;
    });
  }
  /** What lies here, by path below `at`, as it was last copied. */
  const known = new Map<string, string>();

  function put(path: string, text: string | null): void {
    if (known.get(path) === (text ?? undefined)) return;
    const full = join(at, path);
    if (text === null) {
      known.delete(path);
      rmSync(full, { force: true });
      return;
    }
    if (!known.has(path)) mkdirSync(dirname(full), { recursive: true });
    known.set(path, text);
    writeFileSync(full, text);
  }

  async function layOut(): Promise<void> {
    const there = new Map<string, string>();
    for (const [room, from] of [
      ['status', PATHS.status],
      ['.skep/intents', `${PATHS.state}/intents`],
    ] as const) {
      for (const name of await sim.tree.disk.readdir(from).catch(() => [])) {
        const text = name.endsWith('.json') ? sim.tree.text(`${from}/${name}`) : null;
        if (text !== null) there.set(`${room}/${name}`, text);
      }
    }
    for (const path of documents.paths()) there.set(`clusters/${path}`, documents.text(path) ?? '');
    for (const path of known.keys()) if (!there.has(path)) put(path, null);
    for (const [path, text] of there) put(path, text);
    // A running controller has created its state directory, and commands refuse a request without it.
    mkdirSync(join(at, '.skep'), { recursive: true });
  }

  /** Takes over what a program wrote here: requests to skep, and documents. */
  async function takeUp(): Promise<void> {
    const here = (room: string, ending: RegExp): readonly string[] =>
      (existsSync(join(at, room)) ? readdirSync(join(at, room)) : [])
        .filter((name) => ending.test(name))
        .map((name) => `${room}/${name}`);
    let isNew = false;
    for (const path of here('.skep/intents', /^[^.].*\.json$/)) {
      if (known.has(path)) continue;
      const text = readFileSync(join(at, path), 'utf8');
      await sim.tree.disk.mkdir(`${PATHS.state}/intents`);
      await sim.tree.disk.write(path.replace('.skep', PATHS.state), text);
      known.set(path, text);
      isNew = true;
    }
    if (isNew) for (const hint of [...sim.watchers]) hint();
    const files = here('clusters', /\.yaml$/);
    for (const path of files) {
      const text = readFileSync(join(at, path), 'utf8');
      if (text === known.get(path)) continue;
      known.set(path, text);
      documents.set(path.slice('clusters/'.length), text);
    }
    for (const path of [...known.keys()].filter((one) => one.startsWith('clusters/') && !files.includes(one))) {
      known.delete(path);
      documents.set(path.slice('clusters/'.length), null);
    }
  }

  return {
    at,
    clock: {
      now: () => sim.clock.now(),
      monotonic: () => sim.clock.monotonic(),
      async sleep(ms, signal) {
        await takeUp();
        goToSleep();
        await sim.clock.sleep(ms, signal).finally(wakeUp);
        await layOut();
      },
    },
    async use(act) {
      wakeUp();
      try {
        await layOut();
        const done = await act();
        await takeUp();
        return done;
      } finally {
        goToSleep();
      }
    },
    clear: () => rmSync(at, { recursive: true, force: true }),
  };
}
