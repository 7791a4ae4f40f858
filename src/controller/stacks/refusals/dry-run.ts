import type { RunProgram } from '../../../base/run-program.ts';
import { clientArgs } from '../../../docker/client-env.ts';
import { openEmptySwarm } from '../../../docker/empty-swarm.ts';
import { detachFlag } from '../detach-flag.ts';
import { fileToDeploy, type StackFile, withFiles } from '../stack-file.ts';
import type { Refusal } from './refusal.ts';

/** 1,000 services take a second. */
const LIMIT_MS = 60_000;
/** The CLI stops at the first service that it rejects, so it is rerun without that service, up to this many times. */
const MAX_DRY_RUNS = 10;

/**
 * Finds errors that the Docker CLI reports at deploy time but `docker stack config` misses, by deploying to a fake
 * empty swarm. Other errors, such as an unreachable socket, say nothing about the files and are ignored.
 */
export async function clientRefusals(
  stack: string,
  file: StackFile,
  run: RunProgram,
  signal: AbortSignal,
  onService?: (spec: unknown) => void,
): Promise<readonly Refusal[]> {
  // The content of configs and secrets is irrelevant here, and may be sensitive.
  const empty = await withFiles(file, async () => '/dev/null');
  const refusals: Refusal[] = [];
  const swarm = await openEmptySwarm(signal, onService);
  try {
    const begin = [...clientArgs(swarm.path, '/nonexistent'), 'stack', 'deploy', ...(await detachFlag(run, signal))];
    const args = [...begin, '--resolve-image=never', '-c', '-', stack];
    let services = file.services;
    while (refusals.length < MAX_DRY_RUNS && Object.keys(services).length > 0) {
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

/** Maps the CLI's error message to a location within the service. */
function placeIn(why: string): Omit<Refusal, 'why'> {
  const [, kind, word] = /^undefined (network|secret|config|volume) "(.+)"/.exec(why) ?? [];
  if (kind && word) return { path: [`${kind}s`], word };
  if (/^Unknown mode/.test(why)) return { path: ['deploy', 'mode'] };
  if (/^replicas /.test(why)) return { path: ['deploy', 'replicas'] };
  return { path: [] };
}
