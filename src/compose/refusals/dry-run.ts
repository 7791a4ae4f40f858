import type { RunProgram } from '../../base/run-program.ts';
import { clientArgs } from '../../docker/client-env.ts';
import { openEmptySwarm } from '../../docker/empty-swarm.ts';
import { detachFlagOf, readClientMajor } from '../client-version.ts';
import { fileToDeploy, type StackFile, withFiles } from '../stack-file.ts';
import { fileForClient } from '../start-probes.ts';
import type { StackFileError } from './refusal.ts';

/** 1,000 services take a second. */
const TIMEOUT_MS = 60_000;
/** The CLI stops at the first service that it rejects, so it is rerun without that service, up to this many times. */
const MAX_DRY_RUNS = 10;

/**
 * Finds errors that the Docker CLI reports at deploy time but `docker stack config` misses, by deploying to a fake
 * empty swarm. Other errors, such as an unreachable socket, say nothing about the files and are ignored.
 * @param isUnchecked true if `docker stack config` has not seen the file, whose schema errors then count too
 */
export async function dryRunErrors(
  stack: string,
  file: StackFile,
  run: RunProgram,
  signal: AbortSignal,
  onService?: (spec: unknown) => void,
  isUnchecked = false,
): Promise<readonly StackFileError[]> {
  // The content of configs and secrets is irrelevant here, and may be sensitive.
  const withEmptyFiles = await withFiles(file, async () => '/dev/null');
  const errors: StackFileError[] = [];
  const swarm = await openEmptySwarm(signal, onService);
  try {
    const clientMajor = await readClientMajor(run, signal);
    const baseArgs = [...clientArgs(swarm.path, '/nonexistent'), 'stack', 'deploy', ...detachFlagOf(clientMajor)];
    const args = [...baseArgs, '--resolve-image=never', '-c', '-', stack];
    let { services } = fileForClient(file, clientMajor);
    while (errors.length < MAX_DRY_RUNS && Object.keys(services).length > 0) {
      const names = Object.keys(services).map((key) => `${stack}_${key}`);
      const input = fileToDeploy(stack, { ...withEmptyFiles, services }, {}, names);
      const { code, stderr = '' } = await run('docker', args, { env: {}, input, limitMs: TIMEOUT_MS }, signal);
      const [, key = '', message = ''] = SERVICE_ERROR.exec(stderr) ?? [];
      const [schemaError, path = ''] = (isUnchecked && code !== 0 && SCHEMA_ERROR.exec(stderr)) || [];
      if (schemaError)
        errors.push({ path: path.split('.'), message: `docker rejects the translated file: ${schemaError}` });
      if (code === 0 || !Object.hasOwn(services, key)) break;
      errors.push({
        ...locationOfError(message),
        path: ['services', key, ...locationOfError(message).path],
        message: `service ${key}: ${message}`,
      });
      const { [key]: _, ...others } = services;
      services = others;
    }
  } finally {
    await swarm.close();
  }
  return errors;
}

const SCHEMA_ERROR = /^((?:services|networks|volumes|configs|secrets)\.\S+) .+$|^(?:cannot parse '|\* |yaml: ).+$/m;
const SERVICE_ERROR = /^(?:service|invalid image reference for service) ([^\s:]+): (.+)$/m;

/** Maps the CLI's error message to a location within the service. */
function locationOfError(message: string): Omit<StackFileError, 'message'> {
  const [, kind, substring] = /^undefined (network|secret|config|volume) "(.+)"/.exec(message) ?? [];
  if (kind && substring) return { path: [`${kind}s`], word: substring };
  if (/^Unknown mode/.test(message)) return { path: ['deploy', 'mode'] };
  if (/^replicas /.test(message)) return { path: ['deploy', 'replicas'] };
  return { path: [] };
}
