import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { systemClock } from '../../../src/base/clock.ts';
import { createHostEngine } from '../../../src/providers/local/host.ts';
import { dindHostConfig } from '../../../src/providers/local/machine-options.ts';
import { NODE_FLAGS, type RealEngine, SERVICE_IMAGE, startEngine } from '../engine/real-engine.ts';
import { removeFolder } from '../remove-folder.ts';
import { createReach } from './reach.ts';
import { startRegion } from './region.ts';
import type { StandIn } from './stand-ins.ts';

const run = promisify(execFile);
const path = (relative: string): string => fileURLToPath(new URL(`../../../${relative}`, import.meta.url));

/** What instances boot from, by what it is. */
export const IMAGES = { engine: 'ami-076f415166b04f5fe', bare: 'ami-0b301ce3ce347599c' } as const;
const REGION = 'us-east-1';

/** An account and region of the product's own on this machine, prepared as docs/guides/aws-manual.md says. */
export interface Account {
  readonly engine: RealEngine;
  /** Machines get the files of `directory` at `url`. */
  readonly offered: { readonly directory: string; readonly url: string };
  /** Where machines find what stands in for download.docker.com. */
  readonly host: string;
  /** What a document says under `spec.aws.agent`. */
  readonly agent: { readonly source: string; readonly sha256: string };
  /** The environment of processes that work with this account. */
  readonly env: Readonly<Record<string, string>>;
  readonly autoscaling: AutoScalingClient;
  readonly cloudformation: CloudFormationClient;
  /** Where EC2 answers. */
  readonly ec2: string;
  /** Runs the command `aws` and answers the JSON that it printed. */
  aws<T>(...args: string[]): Promise<T>;
  /** What the region has to say to people. */
  said(): string;
  close(): Promise<void>;
}

export async function openAccount(name: string): Promise<Account> {
  const directory = await mkdtemp(join(tmpdir(), 'skep-aws-'));
  const closing: (() => unknown)[] = [() => removeFolder(directory)];
  const close = async (): Promise<void> => {
    for (const each of closing.splice(0).reverse()) await each();
  };
  try {
    const [[engine, images], agent] = await Promise.all([engineWithImages(name, closing), agentArchive(directory)]);
    await engine.docker('save', '-o', join(agent.directory, 'service.tar'), SERVICE_IMAGE);
    const host = `${engine.subnet(0).split('.').slice(0, 2).join('.')}.255.1`;
    const reach = createReach(host);
    closing.push(() => reach.close());
    const offered = { directory: agent.directory, url: await reach.files(agent.directory) };
    await reach.asDocker(join(images, 'apt'), { key: join(images, 'tls.key'), cert: join(images, 'tls.crt') });
    const { url, said } = await region(engine, closing);
    const clients = await clientsOf(url, closing);
    const source = `${offered.url}/${agent.file}`;
    return { ...{ ...clients, engine, offered, host, said, close }, agent: { source, sha256: agent.sha256 } };
  } catch (error) {
    await close();
    throw error;
  }
}

async function engineWithImages(name: string, closing: (() => unknown)[]): Promise<readonly [RealEngine, string]> {
  const [engine, made] = await Promise.all([
    startEngine(name, ['--images', 'service']),
    run(path('test/env/instance-image')),
  ]);
  closing.push(() => engine.down());
  const images = made.stdout.trim();
  const import_ = (kind: string) =>
    engine.docker('import', '--change', 'CMD ["/sbin/init"]', join(images, `${kind}.tar`), `instance:${kind}`);
  await Promise.all([import_('bare'), import_('engine')]);
  return [engine, images];
}

/** Makes the agent's archive as docs/guides/agent.md says, where machines can fetch it. */
async function agentArchive(directory: string) {
  const made = join(directory, 'agent');
  await mkdir(made);
  const { stdout } = await run(process.execPath, [path('build/archive.mjs'), 'agent', made]);
  const file = 'skep-agent.tgz';
  await rename(stdout.split('\n')[0] ?? '', join(made, file));
  const sha256 = createHash('sha256').update(await readFile(join(made, file)));
  return { directory: made, file, sha256: sha256.digest('hex') };
}

/** The product's own region, on the engine of this test. */
async function region(
  { dockerHost }: RealEngine,
  closing: (() => unknown)[],
): Promise<Pick<Account, 'said'> & StandIn> {
  const engine = createHostEngine(dockerHost, systemClock);
  closing.push(() => engine.close());
  const started = await startRegion({
    ...{ engine, hostConfig: await dindHostConfig(NODE_FLAGS) },
    imageOf: (image) => (image === IMAGES.bare ? 'instance:bare' : 'instance:engine'),
  });
  closing.push(started.end);
  return started;
}

async function clientsOf(url: string, closing: (() => unknown)[]) {
  const env = {
    ...{ AWS_REGION: REGION, AWS_DEFAULT_REGION: REGION, AWS_ENDPOINT_URL: url },
    ...{ AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
  };
  const command = (await run(path('test/env/stand-ins'), ['aws'])).stdout.trim();
  async function aws<T>(...args: string[]): Promise<T> {
    const { stdout } = await run(command, [...args, '--output', 'json'], { env: { ...process.env, ...env } });
    return (/^\s*[[{"]/.test(stdout) ? JSON.parse(stdout) : stdout) as T;
  }
  const file = path('manifests/cloudformation/account.yaml');
  const rights = ['--capabilities', 'CAPABILITY_NAMED_IAM'];
  await aws('cloudformation', 'deploy', '--stack-name', 'skep-account', '--template-file', file, ...rights);
  const client = {
    ...{ region: REGION, endpoint: url },
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  };
  const [autoscaling, cloudformation] = [new AutoScalingClient(client), new CloudFormationClient(client)];
  closing.push(() => autoscaling.destroy());
  closing.push(() => cloudformation.destroy());
  return { env, aws, autoscaling, cloudformation, ec2: url };
}
