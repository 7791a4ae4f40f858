import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RESTIC_IMAGE } from '../engine/backup-harness.ts';

const run = promisify(execFile);
const script = (name: string): string => fileURLToPath(new URL(`../../env/${name}`, import.meta.url));

export const RESTIC_PASSWORD = 'secret';
/** The node's own loopback address: data containers use the host network. */
export const REPOSITORY = 'rest:http://127.0.0.1:8000/';

/** The Docker engine inside a node container. */
export interface SwarmNode {
  docker(...args: string[]): Promise<string>;
  /** Runs docker with this text on its standard input. */
  pipe(input: string, ...args: string[]): Promise<string>;
  /** Runs a shell command in a container with the restic image, the node's network and these flags. */
  sh(command: string, ...flags: string[]): Promise<string>;
  importImage(tar: string, image: string, changes: readonly string[]): Promise<void>;
}

/**
 * Gives the node the restic image and a repository server.
 * @param engine the name of the test engine that runs the node container
 */
export async function swarmNode(engine: string, container: string): Promise<SwarmNode> {
  async function docker(input: Readable, args: readonly string[]): Promise<string> {
    const command = ['docker', engine, 'exec', '-i', container, 'docker', ...args];
    const running = run(script('engine'), command, { maxBuffer: 64 << 20 });
    if (running.child.stdin) input.pipe(running.child.stdin).on('error', () => {});
    return (await running).stdout.trim();
  }
  const env = ['-e', `RESTIC_PASSWORD=${RESTIC_PASSWORD}`, '-e', `RESTIC_REPOSITORY=${REPOSITORY}`];
  const node: SwarmNode = {
    docker: (...args) => node.pipe('', ...args),
    pipe: (input, ...args) => docker(Readable.from([input]), args),
    sh: (command, ...flags) =>
      node.docker('run', '--rm', '--network=host', ...env, ...flags, RESTIC_IMAGE, 'sh', '-ec', command),
    async importImage(tar, image, changes) {
      await docker(createReadStream(tar), ['import', ...changes.map((change) => `--change=${change}`), '-', image]);
    },
  };
  const tar = (await run(script('data-image'), ['restic'])).stdout.trim();
  await node.importImage(tar, RESTIC_IMAGE, ['ENTRYPOINT ["/entry"]']);
  const serve = ['rclone', 'serve', 'restic', '--addr', '127.0.0.1:8000', '/data'];
  await node.docker('run', '-d', '--name=store', '--network=host', '--label=skep.data=discard', RESTIC_IMAGE, ...serve);
  return node;
}
