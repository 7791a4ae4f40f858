import { expect } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { createBackupListings } from '../../../../src/controller/backup-listings.ts';
import { createStacks } from '../../../../src/controller/stacks/stacks.ts';
import { containersOn } from '../../../../src/providers/simulated/containers.ts';
import { generatedComposeRenderer } from '../../../../src/simulation/stacks/compose.ts';
import { translated } from '../../../simulation/search/edits/application.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';

export const PGDATA = '/var/lib/postgresql/data';
export const HOME = { 'skep.data': 'home' };

export const mount = (source: string, target = '/data', more: object = {}) => ({
  type: source.startsWith('/') ? 'bind' : 'volume',
  source,
  target,
  ...more,
});

export const HEALTHY = { state: 'Healthy' };
export const held = (text: string) => ({ state: 'Held', because: expect.stringContaining(text) });
export const shop = (services: object, more: Partial<Files> = {}) => ({ shop: { services, ...more } });
export const labelled = (labels: object, deploy: object = {}) => ({ deploy: { labels, ...deploy } });
export const app = (volume: string, more: object = {}) => ({ image: 'app:1', volumes: [mount(volume)], ...more });
export const BACKUPS = { backups: { to: 'rest:http://store/', env: 'backup.env' } };

export const postgres = (volume = 'data', more: object = {}) => ({
  image: 'postgres:17',
  volumes: [mount(volume, PGDATA)],
  ...more,
});

/** A compose file, and the fields of its stack in the spec. */
export interface Files {
  readonly services: object;
  readonly volumes?: object;
  readonly stack?: { readonly format?: string; readonly data?: readonly string[]; readonly [field: string]: unknown };
}

const entryOf = ({ edition, imageVolumes }: NonNullable<Files['stack']>) =>
  ({ ...(edition ? { edition } : {}), ...(imageVolumes ? { imageVolumes } : {}) }) as Parameters<typeof translated>[3];

/** A simulated cluster with three workers, in which a test commits compose files and watches the containers. */
export async function aDataCluster(first: Readonly<Record<string, Files>>, spec: object = {}) {
  const cluster = createDataCluster(spec);
  await cluster.commit(first, 30);
  return cluster;
}

/** The same before its first commit. */
export function createDataCluster(spec: object = {}, now?: number) {
  const sim = createSimulatedController(1, { clock: createFakeClock(now) });
  const run = () => Promise.reject(new Error('there is no program'));
  const stores = { read: async () => ok({ to: 'rest:http://store/', env: {}, image: 'restic' }) };
  Object.assign(sim.ports, {
    writer: '0.8',
    stores,
    listings: createBackupListings(stores as never, sim.clock),
    stacks: createStacks({ specs: '/', env: {}, run, renderer: generatedComposeRenderer }),
  });
  /** The most containers that ever mounted one source on one node writable, by source. */
  const mostWriters: Record<string, number> = {};

  function containers() {
    const world = sim.worlds.read(sim.cluster);
    return (world?.machines ?? []).flatMap((machine) =>
      (world ? containersOn(world, machine).filter(({ isRunning }) => isRunning) : []).map(
        ({ service, spec: { Image, Mounts = [] } }) => ({
          ...{ service, node: machine.id as string, image: Image },
          writes: Mounts.flatMap(({ Source, ReadOnly }) => (Source && !ReadOnly ? Source : [])),
        }),
      ),
    );
  }

  async function reconcile(passes = 20): Promise<void> {
    const pass = sim.whenDue();
    for (let i = 0; i < passes; i++) {
      await pass();
      await new Promise((done) => setImmediate(done));
      await sim.clock.step(3_000);
      const all = containers();
      for (const { node, writes } of all)
        for (const source of writes) {
          const count = all.filter((other) => other.node === node && other.writes.includes(source)).length;
          mostWriters[source] = Math.max(mostWriters[source] ?? 0, count);
        }
    }
  }

  const stack = (name = 'shop') => sim.status().status.stacks?.find((candidate) => candidate.name === name);

  /** Returns the status of the first stack. */
  async function commit(files: Readonly<Record<string, Files>>, passes?: number) {
    const stacks = Object.entries(files).map(([name, { stack: fields, ...file }]) => ({
      name,
      compose: [
        fields?.format === 'Compose'
          ? translated(name, file, fields.data ?? [], entryOf(fields))
          : JSON.stringify(file),
      ],
      ...fields,
    }));
    sim.declare({ managers: 1, workers: { web: 3 }, spec: { deletionPolicy: 'Delete', ...spec, stacks } });
    await reconcile(passes);
    return stack(stacks[0]?.name);
  }

  async function ask(
    kind: 'confirm-change' | 'rollback' | 'save' | 'move',
    change = '',
    passes?: number,
    more: object = {},
  ): Promise<void> {
    const at = sim.clock.now();
    sim.intents.push({ id: `${at}`, kind, change, by: 'ops', at, reason: null, until: null, ...more });
    await reconcile(passes);
  }

  return {
    ...{ sim, commit, reconcile, stack, containers, mostWriters, ask },
    status: () => sim.status().status,
    /** Confirms the hold of a stack, and returns its status. */
    async confirm(name = 'shop', passes?: number) {
      await ask('confirm-change', stack(name)?.change, passes);
      return stack(name);
    },
    nodeOf: (service: string) => containers().find((container) => container.service === service)?.node,
  };
}
