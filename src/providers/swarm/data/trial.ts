import { createContainer, removeContainer, startContainer } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { BackupWay } from '../../../model/data/snapshot.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { TaskContainer } from './task-container.ts';

const TRIAL = 'skep-data-trial';

/** Another superuser than the one that the dump makes. Nothing but this node reaches the database. */
const ENV: Readonly<Record<Exclude<BackupWay, 'files'>, readonly string[]>> = {
  postgres: ['POSTGRES_USER=skep_trial', 'POSTGRES_PASSWORD=trial'],
  mysql: ['MYSQL_ROOT_PASSWORD=trial', 'MARIADB_ROOT_PASSWORD=trial'],
};

/** Starts an empty database of the image that the task has, without a network. Answers its first process. */
export async function startTrial(
  engine: Engine,
  way: Exclude<BackupWay, 'files'>,
  { image }: TaskContainer,
  signal: AbortSignal,
): Promise<number> {
  const body = {
    Image: image,
    Env: ENV[way],
    Labels: { [LABEL.kind]: 'data', [LABEL.data]: 'discard' },
    HostConfig: { NetworkMode: 'none', LogConfig: { Type: 'none' } },
  };
  await createContainer(engine, TRIAL, body, signal);
  await startContainer(engine, TRIAL, signal);
  const path = `/containers/${TRIAL}/json`;
  return (await engine.call<{ readonly State: { readonly Pid: number } }>({ method: 'GET', path }, signal)).State.Pid;
}

/** With its data. */
export const removeTrial = (engine: Engine, signal: AbortSignal): Promise<void> =>
  removeContainer(engine, TRIAL, signal);
