import { rm } from 'node:fs/promises';
import { describeError } from '../../base/events.ts';
import { SKEP } from '../../model/commands.ts';
import type { MachineId } from '../../model/ids.ts';
import { isoTime } from '../../model/iso-time.ts';
import { describeProblem } from '../../model/problem.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { Refusal } from '../exit.ts';
import { askController } from '../intents/ask-controller.ts';
import type { Opened } from '../intents/with-cluster.ts';
import { follow } from '../recover/follow.ts';
import type { Chosen } from './choose-manager.ts';
import { openSealed, writeSealed } from './sealed.ts';
import { flawOf } from './swarm-archive.ts';

/** After this time the controller restarts the engine, even if this command was killed. A backup takes seconds. */
const STOPPED_FOR_MS = 10 * 60_000;

/**
 * Asks the controller to stop the manager's engine, copies its swarm state to the file, and asks the controller to
 * start the engine again.
 */
export async function takeBackup(
  opened: Opened,
  { machine: { id, address, engine }, swarm }: Chosen,
  to: { readonly path: string; readonly key: Buffer },
  context: CliContext,
): Promise<void> {
  const { clock, signal } = context;
  const intent = { kind: 'backup', reason: null, machine: id } as const;
  const until = clock.now() + STOPPED_FOR_MS;
  const asked = await askController(opened.name, { ...intent, until }, opened.paths, context);
  try {
    await follow(
      opened,
      { id: asked, until },
      ({ infrastructure }, isOver) => {
        if (isOver)
          throw new Refusal(`${id} was not stopped, so there is no backup. To see why: ${SKEP.explain(opened.name)}`);
        return infrastructure.machines.find((m) => m.id === id)?.state === 'stopped' ? true : null;
      },
      context,
    );
    say(context, `${id} is stopped. skep reads its swarm state.`);
    const state = await opened.provider.infrastructure.readSwarmState(opened.ref, id, signal);
    if (!state.ok) throw new Refusal(`${id}: ${describeProblem(state.problem)}`);
    const about = {
      cluster: opened.name,
      swarmId: swarm.id,
      machine: id,
      address: address ?? '',
      engineVersion: engine?.version ?? '',
      madeAt: isoTime(clock.now()),
    };
    await writeSealed(to.path, to.key, about, whileRead(state.value, id));
  } finally {
    // Always expire the intent, so that the controller restarts the engine.
    await askController(opened.name, { ...intent, until: clock.now() }, opened.paths, context);
  }
  await mustBeWhole(to, id);
  await follow(
    opened,
    { id: asked, until },
    ({ infrastructure }) => (infrastructure.machines.find((m) => m.id === id)?.engine ? true : null),
    context,
  );
}

/** Passes the stream through, and reports a read error as a failed backup. */
async function* whileRead(state: AsyncIterable<Buffer>, from: MachineId): AsyncGenerator<Buffer> {
  try {
    yield* state;
  } catch (error) {
    throw new Refusal(`There is no backup: the swarm state of ${from} did not come whole (${describeError(error)}).`);
  }
}

/** Reads the whole file as `skep recover` would, and deletes it if it is not restorable. */
async function mustBeWhole({ path, key }: { readonly path: string; readonly key: Buffer }, from: MachineId) {
  const flaw = await flawOf((await openSealed(path, key)).state());
  if (flaw === null) return;
  await rm(path, { force: true });
  throw new Refusal(`There is no backup: no swarm could be restored from what skep read on ${from} (${flaw}).`);
}
