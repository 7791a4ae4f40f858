import type { RunProgram } from '../../../base/run-program.ts';
import { clientArgs } from '../../../docker/client-env.ts';
import { openEmptySwarm } from '../../../docker/empty-swarm.ts';
import { detachFlag } from '../detach-flag.ts';
import { fileToDeploy, type StackFile, withFiles } from '../stack-file.ts';
import type { Refusal } from './refusal.ts';

/** 1,000 services take a second. */
const LIMIT_MS = 60_000;
/** It stops at the first service that it refuses, so it is asked again without that one. */
const MOST_TIMES = 10;

/**
 * What the docker client refuses when it deploys a stack, though `docker stack config` was content: for that it is told to deploy it to an empty
 * swarm that is not there. What it says besides, such as that it cannot reach the socket, is nothing against the files.
 */
export async function clientRefusals(
  stack: string,
  file: StackFile,
  run: RunProgram,
  signal: AbortSignal,
  onService?: (spec: unknown) => void,
): Promise<readonly Refusal[]> {
  // Their content does not matter here, and may be secret.
  const empty = await withFiles(file, async () => '/dev/null');
  const refusals: Refusal[] = [];
  const swarm = await openEmptySwarm(signal, onService);
  try {
    const begin = [...clientArgs(swarm.path, '/nonexistent'), 'stack', 'deploy', ...(await detachFlag(run, signal))];
    const args = [...begin, '--resolve-image=never', '-c', '-', stack];
    let services = file.services;
    while (refusals.length < MOST_TIMES && Object.keys(services).length > 0) {
      const names = Object.keys(services).map((key) => `${stack}_${key}`);
      const input = fileToDeploy(stack, { ...empty, services }, {}, names);
      const { code, stderr = '' } = await run('docker', args, { env: {}, input, limitMs: LIMIT_MS }, signal);
      const [, key = '', why = ''] = REFUSED.exec(stderr) ?? [];
      if (code === 0 || !Object.hasOwn(services, key)) break;
      refusals.push({ ...placeIn(why), path: ['services', key, ...placeIn(why).path], why: `service ${key}: ${why}` });
      const { [key]: _, ...others } = services;
      services = others;
    }
  } finally {
    await swarm.close();
  }
  return refusals;
}

const REFUSED = /^(?:service|invalid image reference for service) ([^\s:]+): (.+)$/m;

/** Where in a service the client's words are about. */
function placeIn(why: string): Omit<Refusal, 'why'> {
  const [, kind, word] = /^undefined (network|secret|config|volume) "(.+)"/.exec(why) ?? [];
  if (kind && word) return { path: [`${kind}s`], word };
  if (/^Unknown mode/.test(why)) return { path: ['deploy', 'mode'] };
  if (/^replicas /.test(why)) return { path: ['deploy', 'replicas'] };
  return { path: [] };
}
