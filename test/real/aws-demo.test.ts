import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { prepareLaunch } from '../support/aws/launched.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { BUSY } from '../support/real-cluster/busy.ts';
import { launcher } from '../support/real-cluster/controller-process.ts';

const LIMIT_MS = BUSY * 420_000;

/** The short form of test/long/aws-life.test.ts: the demo types the commands of the AWS guide. */
it(
  'skep cloudformation demo launches a controller that deploys a stack, and leaves nothing behind',
  async () => {
    const { engine, directory, archive, close } = await prepareLaunch('aws-demo', ['busybox:1.37']);
    const demo = spawn(process.execPath, [launcher, 'cloudformation', 'demo', '--archive', archive], {
      cwd: directory,
      env: { ...process.env, DOCKER_HOST: engine.dockerHost },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const exited = once(demo, 'close');
    onTestFinished(async () => {
      demo.kill('SIGKILL');
      await close();
    });
    let output = '';
    for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (chunk) => (output += chunk));

    await eventually('the demo waits', LIMIT_MS, async () => output.includes('Press Ctrl-C') || demo.exitCode !== null);
    expect(output).toMatch(/demo is Ready, and manages itself.*http:\/\/[\d.]+\/ answers: Hello from \w+/s);
    const instances = (await engine.docker('ps', '--format', '{{.Names}}')).split('\n');
    expect(instances.filter((name) => !name.endsWith('-network'))).toHaveLength(3);

    demo.kill('SIGINT');
    expect(await exited, output).toEqual([0, null]);
    expect(output).toContain('The stack skep-account and the table skep are deleted.');
    expect(await engine.docker('ps', '--all', '--quiet')).toBe('');
    expect(await engine.docker('network', 'ls', '--quiet', '--filter', 'name=vpc-')).toBe('');
  },
  2 * LIMIT_MS,
);
