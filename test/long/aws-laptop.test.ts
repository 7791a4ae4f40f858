import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { mockInstanceConnect } from '../support/aws/instance-connect.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { BUSY } from '../support/real-cluster/busy.ts';
import { launcher } from '../support/real-cluster/controller-process.ts';

const LIMIT_MS = 420_000;
/** On a node with the file /srv/mute, the task runs without listening. */
const SHOP = `services:
  web:
    image: ${SERVICE_IMAGE}
    command: [sh, -c, 'echo started; [ ! -e /host/mute ] || exec sleep 100000; exec busybox httpd -f -h /host']
    volumes: ['/srv:/host:ro']
    ports: [{target: 80, published: 80, mode: host}]
    stop_grace_period: 1s
    deploy: {mode: global, update_config: {monitor: 1s}}
`;

describe('a cluster whose controller has its own instance, from a laptop', { timeout: BUSY * LIMIT_MS }, () => {
  let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
  let tunnel: ReturnType<typeof mockInstanceConnect>;
  let env: Readonly<Record<string, string>>;

  /** Runs a command with the tunnel, and with another default region than the cluster's. */
  async function skep(line: string): Promise<string> {
    const { code, text } = await aws.type(`skep ${line}`, env);
    expect(code, text).toBe(0);
    return text;
  }
  async function status(): Promise<StatusFile['status']> {
    await aws.type('skep status prod', env);
    return JSON.parse(await readFile(join(aws.cwd, 'status/prod.json'), 'utf8')).status;
  }

  beforeAll(async () => {
    aws = await openLaunchAccount('aws-laptop');
    tunnel = mockInstanceConnect(aws.directory);
    env = { ...tunnel.env, AWS_REGION: 'us-west-2', TMPDIR: join(aws.directory, 'tmp') };
    await mkdir(join(aws.directory, 'tmp'));
    await writeFile(join(aws.cwd, 'clusters/shop.yaml'), SHOP);
    const set = `--set spec.rollout.settle=1s --set 'spec.stacks=[{name: shop, compose: [shop.yaml]}]'`;
    await aws.run(`skep create prod --provider aws --size 1 ${set} --archive ${aws.archive} --sync --yes-i-know prod`);
  }, 2 * LIMIT_MS);
  afterAll(() => aws?.close(), LIMIT_MS);

  it('is waited for, paused and resumed with nothing but AWS credentials', async () => {
    await skep('wait prod --for Deployed');
    await skep('pause prod');
    await eventually('it is paused', 60_000, async () => (await status()).holds[0]?.reason === 'Paused');
    await skep('resume prod');
    await eventually('it is resumed', 60_000, async () => (await status()).holds.length === 0);
    await writeFile(join(aws.cwd, 'key'), 'a'.repeat(64), { mode: 0o600 });
    expect((await aws.type('skep backup prod --key-file key', env)).text).toContain('not supported on AWS');
    expect(await skep('events prod')).toContain('SKP');
    expect(tunnel.tunnels()).toEqual([]);
  });

  it("runs commands on its nodes through the tunnel, and leaves no copy of the stack's key", async () => {
    expect(await skep('docker prod -- service ls')).toContain('shop_web');
    expect(await skep('ps prod shop_web')).toMatch(/running/i);
    expect(await skep('explain prod shop_web')).toContain('shop_web');
    expect(await skep('logs prod shop_web')).toContain('started');
    expect(await skep('exec prod shop_web -- echo inside')).toContain('inside');
    expect(tunnel.tunnels()[0]).toMatch(
      /^ec2-instance-connect open-tunnel --region eu-west-3 --instance-id i-\w+ --remote-port 22$/,
    );
    expect((await readdir(join(aws.directory, 'tmp'))).filter((name) => name.startsWith('skep-key'))).toEqual([]);
  });

  it("opens the controller's web UI", async () => {
    const web = spawn(process.execPath, [launcher, 'web'], { cwd: aws.cwd, env: { ...process.env, ...env } });
    const ended = once(web, 'close');
    let text = '';
    for (const stream of [web.stdout, web.stderr]) stream.on('data', (chunk) => (text += chunk));
    try {
      await eventually('it prints its link', 60_000, async () => text.includes('Ctrl-C') || web.exitCode !== null);
      const link = new URL(/Web UI: (\S+)/.exec(text)?.[1] ?? text);
      const headers = { authorization: `Bearer ${link.searchParams.get('token')}` };
      expect(await (await fetch(link.origin, { headers })).text()).toContain('prod');
    } finally {
      web.kill('SIGINT');
      await ended;
    }
  });

  it('probes its networks and runs the self-test on both nodes and the controller', async () => {
    const { text } = await aws.type('skep doctor prod -o json', env);
    const findings: { check: string; assumption?: { id: string; outcome: string } }[] = JSON.parse(text).findings;
    const outcomes = (id: string) =>
      findings.flatMap(({ assumption }) => (assumption?.id === id ? assumption.outcome : []));
    expect(outcomes('ssh-access'), text).toEqual(['passed', 'passed', 'passed']);
    expect(outcomes('group-metadata')).toEqual(['passed', 'passed']);
    expect(findings.flatMap(({ assumption }) => (assumption?.outcome === 'failed' ? assumption.id : []))).toEqual([]);
    expect(text).toContain('reading the join item was allowed, but by');
    expect(findings.map(({ check }) => check)).toContain('network');
  });

  it('stops a rollout at a new node on which a published port no longer answers', async () => {
    const [manager] = (await status()).nodes.filter(({ role }) => role === 'manager');
    await aws.run(`skep update prod --set 'spec.aws.userData.after="#!/bin/sh\\ntouch /srv/mute\\n"'`);
    await aws.run('skep push');
    await eventually('the port is missed', LIMIT_MS, async () => {
      await sleep(3_000);
      const { because } = await status();
      return because.includes('port 80 (shop_web) answered before and does not answer on i-');
    });
    expect((await status()).nodes.filter(({ role }) => role === 'manager')).toMatchObject([{ name: manager?.name }]);
  });

  it('is removed in the middle of that rollout', async () => {
    await skep('rm prod --yes-i-know prod');
    expect([...(await aws.account.stacks()).keys()]).toEqual(['skep-account']);
  });
});
