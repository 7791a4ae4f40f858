import { connect } from 'node:net';
import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { CLUSTER_CONTEXT_DESCRIPTION } from '../../model/docker-context.ts';
import type { CliContext } from '../context.ts';
import { explainSpawnError } from './run-docker.ts';

export const contextName = (cluster: string): string => `skep-${cluster}`;

/**
 * Creates a cluster's docker context, replacing one left by an earlier `skep connect`. Throws if a context of that name
 * is in use or was not created by skep.
 */
export async function createContext(cluster: string, socket: string, context: CliContext): Promise<void> {
  const name = contextName(cluster);
  const existing = await captureDocker(['context', 'inspect', name], context);
  if (existing.code === 0) {
    const { description, host } = describeContext(existing.stdout);
    if (description !== CLUSTER_CONTEXT_DESCRIPTION)
      throw new CliError(`The docker context ${name} already exists and was not created by skep: remove it first.`);
    if (await isListening(host))
      throw new CliError(`Another ${SKEP.connect(cluster)} is running: use its context ${name}.`);
    await removeContext(cluster, context);
  }
  const args = [
    'context',
    'create',
    name,
    '--description',
    CLUSTER_CONTEXT_DESCRIPTION,
    '--docker',
    `host=unix://${socket}`,
  ];
  const created = await captureDocker(args, context);
  if (created.code !== 0) throw new CliError(`docker context create: ${created.stderr.trim()}`);
}

/** Succeeds even if the context does not exist. */
export async function removeContext(cluster: string, context: CliContext): Promise<void> {
  await captureDocker(['context', 'rm', '--force', contextName(cluster)], context);
}

function describeContext(text: string): { readonly description: string; readonly host: string } {
  const [inspected] = JSON.parse(text) as [
    { Metadata?: { Description?: string }; Endpoints?: { docker?: { Host?: string } } } | undefined,
  ];
  return { description: inspected?.Metadata?.Description ?? '', host: inspected?.Endpoints?.docker?.Host ?? '' };
}

function isListening(host: string): Promise<boolean> {
  const path = host.replace(/^unix:\/\//, '');
  return new Promise((resolve) => {
    const socket = connect(path);
    const finish = (result: boolean) => {
      socket.destroy();
      resolve(result);
    };
    socket.once('connect', () => finish(true));
    socket.once('error', () => finish(false));
  });
}

interface DockerOutput {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs docker and captures its output. Ignores the command's abort signal, because the context must still be removed
 * after that signal.
 */
export function captureDocker(args: readonly string[], { spawn, env }: CliContext): Promise<DockerOutput> {
  const child = spawn('docker', [...args], { stdio: ['ignore', 'pipe', 'pipe'], env: { ...env } });
  let stdout = '';
  let stderr = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  return new Promise((resolve, reject) => {
    child.on('error', (error: NodeJS.ErrnoException) => reject(explainSpawnError(error)));
    child.on('close', (code) => resolve({ code: code ?? 1, stdout, stderr }));
  });
}
