import type { Engine } from '../../../docker/engine.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { NodeContext, ScriptJob } from './job.ts';
import { releaseScript, startWaitingScript, stopAndRemove, type WaitingScript } from './script-container.ts';

export const STANDBY_CONTAINER = 'skep-data-standby';

/**
 * Data containers that are started ahead of their work, and wait in `await_release`. Only this process can release them,
 * and they exit when its connection closes. Until then they have another name, so `look` does not see them.
 */
export interface Standbys {
  /** Starts a standby container in the background, in place of the node's previous one. */
  start(context: NodeContext, workId: string, job: () => Promise<ScriptJob>): void;
  /** Gives the work's standby container this name and releases it. False: there is no usable one. */
  release(context: NodeContext, workId: string, name: string, job: ScriptJob): Promise<boolean>;
  /** Makes the cluster's standby containers exit, which frees their repository locks. */
  dismiss(cluster: string): void;
}

interface Standby {
  readonly cluster: string;
  readonly workId: string;
  /** Null: it could not be started. */
  readonly script: Promise<WaitingScript | null>;
}

export function createStandbys(): Standbys {
  const standbys = new Map<Engine, Standby>();

  async function drop(engine: Engine): Promise<void> {
    const standby = standbys.get(engine);
    standbys.delete(engine);
    (await standby?.script)?.input.destroy();
  }

  return {
    start(context, workId, job) {
      const { engine, cluster, signal } = context;
      const script = drop(engine)
        .then(() => stopAndRemove(engine, STANDBY_CONTAINER, signal))
        .then(async () => startWaitingScript(context, STANDBY_CONTAINER, { [LABEL.work]: workId }, await job()))
        .catch(() => null);
      standbys.set(engine, { cluster, workId, script });
    },
    async release(context, workId, name, job) {
      const { engine, signal } = context;
      const standby = standbys.get(engine);
      if (standby?.workId !== workId) return false;
      standbys.delete(engine);
      const script = await standby.script;
      if (!script) return false;
      try {
        if (!(await isRunning(engine, script.id, signal))) throw new Error('the standby container has exited');
        await engine.call({ method: 'POST', path: `/containers/${script.id}/rename`, query: { name } }, signal);
      } catch {
        script.input.destroy();
        return false;
      }
      await releaseScript(context, script, job);
      return true;
    },
    dismiss(cluster) {
      for (const [engine, standby] of standbys) if (standby.cluster === cluster) void drop(engine);
    },
  };
}

async function isRunning(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const path = `/containers/${id}/json`;
  return (await engine.call<{ readonly State: { readonly Running: boolean } }>({ method: 'GET', path }, signal)).State
    .Running;
}
