import { expect } from 'vitest';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { expectNoDebris } from '../engine/debris.ts';
import { containersOf, eventually, membersOf, type SeenMember, seenContainers } from '../engine/docker-oracle.ts';
import { IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../engine/real-engine.ts';
import { type ControllerProcess, createWorkspace, startController, type Workspace } from './controller-process.ts';
import { type LocalSpecOptions, localSpec } from './local-spec.ts';

/** A real cluster that a controller keeps. Tests break it and ask Docker for the result. */
export interface RealCluster {
  readonly engine: RealEngine;
  readonly workspace: Workspace;
  readonly name: string;
  controller: ControllerProcess;
  /** Starts a controller after the last one was stopped, with these variables in its environment. */
  restart(env?: Readonly<Record<string, string>>): void;
  commit(overrides: LocalSpecOptions): Promise<void>;
  /** Running node containers, sorted; of one pool when it is named. */
  nodes(pool?: string): Promise<readonly string[]>;
  /** The n-th of a pool, in order of name. */
  node(pool: string, n?: number): Promise<string>;
  members(): Promise<readonly SeenMember[]>;
  /** docker, in a manager that runs and answers. */
  swarm(...args: string[]): Promise<string>;
  swarmId(): Promise<string>;
  /** Waits until the cluster is Ready with this many nodes, and Docker has no leftovers. `since`: only a later status counts. */
  untilReady(nodes: number, since?: string): Promise<StatusFile>;
  until(what: string, check: (file: StatusFile) => boolean, limitMs?: number): Promise<StatusFile>;
  down(): Promise<void>;
}

/** Healing times that are short enough for a test; half of a pool may look bad. */
export const SHORT_HEALTH = { unhealthyAfter: '3s', startupTimeout: '60s', maxUnhealthy: '50%' };

/**
 * @param images what the engine holds; see test/env/engine
 * @param how `firstProgram` is another version of skep, which runs as the first controller
 */
export async function startRealCluster(
  name: string,
  subnet: number,
  overrides: LocalSpecOptions,
  images: string = IMAGES,
  how?: Parameters<typeof startEngine>[2] & { readonly firstProgram?: string | undefined },
): Promise<RealCluster> {
  const engine = await startEngine(`kept-${name}`, ['--images', images], how);
  const workspace = await createWorkspace();
  let managers = overrides.managers ?? 3;
  const nodes = async (pool?: string): Promise<readonly string[]> =>
    (await containersOf(engine, name)).filter((id) => pool === undefined || id.startsWith(`${name}-${pool}-`));
  async function answering(): Promise<string> {
    for (const { name: id, state } of await seenContainers(engine, name)) {
      if (!id.startsWith(`${name}-managers-`) || state !== 'running') continue;
      const control = await engine.inNode(id, 'info', '-f', '{{.Swarm.ControlAvailable}}').catch(() => '');
      if (control === 'true') return id;
    }
    throw new Error(`no manager of ${name} answers`);
  }
  const until: RealCluster['until'] = (what, check, limitMs = 120_000) => workspace.until(name, what, check, limitMs);
  const start = (env: Readonly<Record<string, string>> = {}, program?: string): ControllerProcess =>
    startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s', ...env }, [], program);
  const cluster: RealCluster = {
    engine,
    workspace,
    name,
    controller: start({}, how?.firstProgram),
    restart(env) {
      cluster.controller = start(env);
    },
    commit(next) {
      managers = next.managers ?? 3;
      const document = localSpec(name, engine, subnet, {
        ...next,
        local: { preloadImages: [SERVICE_IMAGE], ...next.local },
        spec: { health: SHORT_HEALTH, ...next.spec },
      });
      return workspace.commit(`${name}.yaml`, document);
    },
    nodes,
    async node(pool, n = 0) {
      const id = (await nodes(pool))[n];
      expect(id, `node ${n} of ${pool}`).toBeDefined();
      return id as string;
    },
    members: async () => membersOf(engine, await answering()),
    swarm: async (...args) => engine.inNode(await answering(), ...args),
    swarmId: async () => engine.inNode(await answering(), 'info', '-f', '{{.Swarm.Cluster.ID}}'),
    until,
    async untilReady(count, since = '') {
      const isWhole = (file: StatusFile): boolean => {
        const ready = file.status.conditions.find((c) => c.type === 'Ready');
        return (
          file.status.phase === 'Ready' &&
          file.status.nodes.length === count &&
          Date.parse(ready?.lastTransitionTime ?? '') >= (since === '' ? 0 : Date.parse(since))
        );
      };
      const file = await until(`whole with ${count} nodes`, isWhole, 360_000);
      // Managers that come back may elect more than once; on a busy machine that took more than 20 s.
      await eventually('nothing is left over', 60_000, () => expectNoDebris(engine, name, managers).then(() => true));
      return file;
    },
    async down() {
      await cluster.controller.stop();
      await engine.down();
      await workspace.remove();
    },
  };
  try {
    await cluster.commit(overrides);
    await until('Ready', (file) => file.status.phase === 'Ready');
  } catch (error) {
    await cluster.down(); // the test did not get the cluster, so it cannot do this
    throw error;
  }
  return cluster;
}

/** For `since` of `untilReady`, ISO 8601. The swarm notices a fault late, so an earlier Ready must not count. */
export const now = (): string => new Date().toISOString();
