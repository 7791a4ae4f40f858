import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { aBalancer } from '../support/aws/a-balancer.ts';
import { where } from '../support/aws/stand-ins.ts';

const run = promisify(execFile);
const SHIPPED = ['account', 'base', 'pool', 'base-2', 'pool-2', 'controller'];

// All at once: a start of cfn-lint takes more than a template.
it('cfn-lint passes the shipped templates, and load balancer templates with no ports, one of each kind, and 50', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'skep-balancer-'));
  try {
    const certificate = 'arn:aws:acm:us-east-1:123456789012:certificate/0a1b';
    const kinds = ['80/tcp', '53/tcp', '53/udp', '123/udp', `443/tcp@${certificate}`];
    const many = Array.from({ length: 50 }, (_, i) => `${8_000 + i}/tcp`);
    const files = [[], kinds, many].map((ports, i) => ({ file: join(folder, `${i}.json`), ports }));
    for (const { file, ports } of files) await writeFile(file, aBalancer(ports));
    const shipped = SHIPPED.map((name) =>
      fileURLToPath(new URL(`../../manifests/cloudformation/${name}.yaml`, import.meta.url)),
    );
    const templates = [...shipped, ...files.map(({ file }) => file)];
    const { stdout } = await run(await where('cfn-lint'), ['--regions', 'us-east-1', 'eu-west-3', '--', ...templates]);
    expect(stdout.trim()).toBe('');
  } finally {
    await rm(folder, { recursive: true });
  }
});
