import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { CliError, EXIT } from '../../base/exit.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import { OWN_ROOT } from '../../install/managers/release-source.ts';
import { readStatus } from '../../report/status-files.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';

const NAME = 'demo';

/** The port is published in host mode, which also works where the kernel has no IPVS. */
const COMPOSE = `services:
  web:
    image: busybox:1.37
    command: [sh, -c, 'mkdir -p /www && echo "Hello from $$(busybox hostname)" >/www/index.html && exec busybox httpd -f -h /www']
    ports: [{target: 80, published: 80, mode: host}]
    stop_grace_period: 1s
    deploy:
      mode: global
`;

export interface AwsDemoOptions {
  /** Receives the spec, the compose file and the status. */
  readonly directory: string;
  /** The variables that point AWS clients at the emulator. */
  readonly variables: Readonly<Record<string, string>>;
  readonly archive: string | undefined;
}

/** Runs the commands of the AWS guide against the emulator, waits for Ctrl-C, and deletes the cluster. */
export async function runAwsDemo(
  { directory, variables, archive }: AwsDemoOptions,
  context: CliContext,
): Promise<number> {
  // No profile, endpoint or directory of the user may apply.
  const ownSetting = /^(AWS_|SKEP_(SPECS|STATUS|STATE|OWNER|TABLE|INSTALLED|CONTROLLER_OF)$)/;
  const inherited = Object.entries(context.env).filter(([name]) => !ownSetting.test(name));
  const noFiles = { AWS_CONFIG_FILE: '/dev/null', AWS_SHARED_CREDENTIALS_FILE: '/dev/null' };
  const env = { ...Object.fromEntries(inherited), ...noFiles, ...variables };

  async function skep(args: readonly string[], signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    print(context, `\n$ skep ${args.map((word) => (/^[\w./=:-]+$/.test(word) ? word : shellQuote(word))).join(' ')}`);
    const program = [join(OWN_ROOT, 'bin/skep.js'), ...args];
    const child = context.spawn(process.execPath, program, { cwd: directory, env, stdio: ['ignore', 1, 2] });
    const interrupt = (): boolean => child.kill('SIGTERM');
    signal?.addEventListener('abort', interrupt);
    const [code] = await once(child, 'close');
    signal?.removeEventListener('abort', interrupt);
    signal?.throwIfAborted();
    if (code !== 0) throw new CliError('The demo stopped, because that command failed.');
  }

  const { signal } = context;
  const confirmed = ['--yes-i-know', NAME];
  await mkdir(join(directory, 'clusters'), { recursive: true });
  print(
    context,
    'Everything below is emulated on this computer. No AWS account is used, and the prices are not charged.',
  );
  try {
    // Instances run on this machine's processor.
    const type = process.arch === 'arm64' ? ['--instance-type', 't4g.medium'] : [];
    const release = archive ? ['--archive', archive] : [];
    await skep(['up', NAME, '--provider', 'aws', '--size', '1', ...type, ...release, '--sync', ...confirmed], signal);
    await writeFile(join(directory, 'clusters/hello.yaml'), COMPOSE);
    const stacks = 'spec.stacks=[{name: hello, compose: [hello.yaml]}]';
    // The emulator has no EC2 Instance Connect Endpoint.
    const tunnel = 'spec.aws.access.ssh.proxyCommand=docker exec -i %h /usr/sbin/sshd -i';
    await skep(['update', NAME, '--set', stacks, '--set', tunnel, '--sync'], signal);
    await skep(['wait', NAME, '--for', 'Deployed'], signal);
    await skep(['status', NAME], signal);
    const address = (await readStatus(join(directory, 'status'), NAME))?.status.nodes[0]?.address;
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    print(context, [
      '',
      await describeResponse(`http://${address}/`),
      'To try other commands, run this in another terminal:',
      `  cd ${shellQuote(directory)} && export ${assignments.join(' ')}`,
      'Press Ctrl-C to delete the cluster.',
    ]);
    if (!signal.aborted) await once(signal, 'abort');
    return EXIT.success;
  } finally {
    await skep(['rm', NAME, '--region', variables.AWS_REGION ?? '', '--delete-account-stack', ...confirmed]);
  }
}

function describeResponse(url: string): Promise<string> {
  return fetch(url, { signal: AbortSignal.timeout(10_000) }).then(
    async (response) => `${url} answers: ${(await response.text()).trim()}`,
    () =>
      `${url} did not answer. Container addresses are reachable only if Docker runs directly on this Linux machine.`,
  );
}
