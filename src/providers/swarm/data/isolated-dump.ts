import { isSystemPath } from '../../../model/data/admission.ts';
import type { DataAction } from '../../../model/data/data-work.ts';
import { holdsDatabase } from '../../../model/data/database-directory.ts';
import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import { isLocalFolder } from '../../../model/swarm/local-data-item.ts';
import { dumpJob } from './database-jobs.ts';
import type { ContainerMount, JobContext, ScriptJob } from './job.ts';
import { awaitUnused, expectUnused } from './sources.ts';
import { readTemplate, startIsolatedServer } from './twin.ts';
import { isolatedMount } from './twin-spec.ts';

/** Docker kills a container after its stop grace period. */
const EXIT_WAIT_MS = 120_000;

/** Also a directory such as /run/postgresql, where clients on the node could reach the server's socket. */
const belongsToNode = ({ Type, Source = '' }: ContainerMount): boolean =>
  Type === 'bind' && (!isLocalFolder(Source) || isSystemPath(Source));

/**
 * Dumps a stopped database service. A copy of the service runs on its live data, on a network without clients, so the
 * dump has the final state. The copy runs until the next work on the node starts or this one ends.
 */
export async function isolatedDumpJob(
  method: DatabaseMethodName,
  action: Extract<DataAction, { kind: 'backup' }>,
  context: JobContext,
): Promise<ScriptJob> {
  const { engine, signal } = context;
  const template = await readTemplate(context);
  const { Mounts, Env } = template.ContainerSpec;
  const writable = (Mounts ?? []).filter(({ Source, ReadOnly }) => Source && !ReadOnly);
  const known = writable.filter(({ Target }) => holdsDatabase(Target, Env ?? []));
  const sources = (known.length > 0 ? known : writable).flatMap(({ Source }) => Source ?? []);
  await awaitUnused(engine, sources, EXIT_WAIT_MS, signal);
  await expectUnused(engine, sources, null, signal);
  const mounts = (Mounts ?? []).flatMap((mount) => (belongsToNode(mount) ? isolatedMount(mount) : [mount]));
  const service = await startIsolatedServer(context, method, template, mounts);
  const job = await dumpJob(method, action, { ...context, service });
  return { ...job, variables: { ...job.variables, SKEP_IS_STARTING: '1' } };
}
