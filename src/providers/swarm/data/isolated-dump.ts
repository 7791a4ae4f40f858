import { setTimeout as sleep } from 'node:timers/promises';
import type { DataAction } from '../../../model/data/data-work.ts';
import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import { isLocalFolder } from '../../../model/swarm/local-data-item.ts';
import { holdsDatabase } from '../database-directory.ts';
import { dumpJob } from './database-jobs.ts';
import type { Job, JobContext } from './job.ts';
import { expectUnused, usersOf } from './sources.ts';
import { readTemplate, startIsolatedServer } from './twin.ts';
import { isolatedMount } from './twin-spec.ts';

/** The swarm forgets a task before its container has exited. Docker kills a container after its stop grace period. */
const EXIT_WAIT = { polls: 600, intervalMs: 200 };

/**
 * Dumps a stopped database service. A copy of the service runs on its live data, on a network without clients, so the
 * dump has the final state. The copy runs until the next work on the node starts or this one ends.
 */
export async function isolatedDumpJob(
  method: DatabaseMethodName,
  action: Extract<DataAction, { kind: 'backup' }>,
  context: JobContext,
): Promise<Job> {
  const { engine, signal } = context;
  const template = await readTemplate(context);
  const { Mounts, Env } = template.ContainerSpec;
  const writable = (Mounts ?? []).filter(({ Source, ReadOnly }) => Source && !ReadOnly);
  const known = writable.filter(({ Target }) => holdsDatabase(Target, Env ?? []));
  const sources = (known.length > 0 ? known : writable).flatMap(({ Source }) => Source ?? []);
  for (let polls = 0; polls < EXIT_WAIT.polls && (await usersOf(engine, sources, signal)).length > 0; polls++)
    await sleep(EXIT_WAIT.intervalMs, undefined, { signal });
  await expectUnused(engine, sources, null, signal);
  // Clients on the node could reach a socket in a directory such as /run/postgresql.
  const mounts = (Mounts ?? []).flatMap((mount) =>
    mount.Type === 'bind' && !isLocalFolder(mount.Source ?? '') ? isolatedMount(mount) : [mount],
  );
  const service = await startIsolatedServer(context, method, template, mounts);
  const job = await dumpJob(method, action, { ...context, service });
  return { ...job, variables: { ...job.variables, SKEP_IS_STARTING: '1' } };
}
