import { json } from 'node:stream/consumers';
import { type Clock, NO_LONGER } from '../../base/clock.ts';
import type { Engine } from '../../docker/engine.ts';
import type { EngineView } from '../../model/observed.ts';

/**
 * `GET /info` takes 0.05 s. On a manager whose swarm has no leader it takes up to 20 s, while requests that do not
 * concern the swarm are answered.
 */
const PATIENCE_MS = 1_500;

/** What each engine last said about itself. */
const lastViews = new WeakMap<Engine, EngineView>();

/**
 * Returns the view that `ask` reads. If a manager with other managers does not answer it in time but is alive, this
 * returns its last view with the version that runs now, marked with `seemsLeaderless`. Whether the swarm really has no
 * leader, or the manager is only slow, the look at the swarm decides.
 */
export async function orLeaderless(
  ask: (signal: AbortSignal) => Promise<EngineView>,
  engine: Engine,
  clock: Clock,
  signal: AbortSignal,
): Promise<EngineView> {
  const last = lastViews.get(engine);
  const hasPeers = last?.isManager && (last.peers?.length ?? 0) > 1;
  const view = await (hasPeers ? askOrPing(ask, last, engine, clock, signal) : ask(signal));
  lastViews.set(engine, view);
  return view;
}

async function askOrPing(
  ask: (signal: AbortSignal) => Promise<EngineView>,
  last: EngineView,
  engine: Engine,
  clock: Clock,
  signal: AbortSignal,
): Promise<EngineView> {
  const over = new AbortController();
  const inner = AbortSignal.any([signal, over.signal]);
  const answered = ask(inner);
  const alive = clock.sleep(PATIENCE_MS, inner).then(async (): Promise<EngineView> => {
    // On a connection of its own: a call would wait for the kept one, on which `ask` hangs.
    const answer = await engine.stream({ method: 'GET', path: '/version' }, inner);
    const { Version: version } = (await json(answer)) as { Version: string };
    return { ...last, version, seemsLeaderless: true };
  });
  try {
    return await Promise.race([answered, alive.catch(() => answered)]);
  } finally {
    answered.catch(() => {}); // aborted by the next line
    over.abort(NO_LONGER);
  }
}
