import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST, SKEP } from '../../src/model/commands.ts';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type LocalSpecOptions, localSpec } from '../support/real-cluster/local-spec.ts';
import { now, type RealCluster, SHORT_HEALTH, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const exec = promisify(execFile);
const HOST_PORT = 18_080;
const CONFIG = { 'log-opts': { 'max-size': '7m' }, labels: ['rack=7'] };

/** The main job, on real engines, in the order in which a person meets it. Everything is checked by asking Docker. */
describe('a real swarm managed from a spec file', () => {
  let c: RealCluster;
  let swarm = '';
  const dockerConfig = mkdtempSync(join(tmpdir(), 'skep-docker-'));
  /** Copied without a name, as by a digest. A node that is never told to have it is never admitted. */
  let imageId = '';

  const overrides = (web: number, more: LocalSpecOptions['workers'] = {}): LocalSpecOptions => ({
    workers: { web: { count: web, nodeLabels: { tier: 'web' } }, ...more },
    // A swarm that elects a leader takes its time to know who is there.
    spec: { engine: { config: CONFIG }, health: { ...SHORT_HEALTH, unhealthyAfter: '20s' } },
    local: { preloadImages: [SERVICE_IMAGE, ...(imageId && [imageId])], publish: [`127.0.0.1:${HOST_PORT}:8080`] },
  });
  const ask = async (): Promise<string> =>
    (await (await fetch(`http://127.0.0.1:${HOST_PORT}/`, { signal: AbortSignal.timeout(2_000) })).text()).trim();
  const answers = async (): Promise<void> => {
    for (let i = 0; i < 12; i++) expect(await ask()).not.toBe('');
  };

  /** A global service that exits with 42 five seconds after SIGTERM. Returns each node's future exit code. */
  async function startSlowlyStoppingTasks(nodes: readonly string[]): Promise<readonly Promise<string>[]> {
    const options = '--detach --no-resolve-image --name shipper --mode global --stop-grace-period 1m --entrypoint sh';
    const command = [SERVICE_IMAGE, '-c', 'trap "sleep 5; exit 42" TERM; sleep 100000 & wait'];
    await c.swarm('service', 'create', ...options.split(' '), '--constraint', 'node.labels.tier==web', ...command);
    const exitCodes: Promise<string>[] = [];
    for (const node of nodes) {
      const container = () => c.engine.inNode(node, 'ps', '--quiet', '--filter', 'name=shipper');
      await expect.poll(container, { timeout: 30_000 }).not.toBe('');
      exitCodes.push(c.engine.inNode(node, 'wait', await container()).catch(() => 'cut off'));
    }
    return exitCodes;
  }

  beforeAll(async () => {
    c = await startRealCluster('life', 1, overrides(2));
    imageId = await c.engine.docker('image', 'inspect', '-f', '{{.Id}}', SERVICE_IMAGE);
  });
  afterAll(async () => {
    await c?.down();
    rmSync(dockerConfig, { recursive: true, force: true });
  });

  it("has 3 managers and 2 workers, each with its own address and its pool's settings", async () => {
    await c.untilReady(5);
    swarm = await c.swarmId();
    const members = await c.members();
    expect(members.every((m) => m.status === 'ready' && m.availability === 'active')).toBe(true);
    expect(members.filter((m) => m.manager === 'leader')).toHaveLength(1);
    expect(members.filter((m) => m.manager === 'reachable')).toHaveLength(2);
    expect(members.filter((m) => m.labels.tier === 'web' && m.labels['skep.pool'] === 'web')).toHaveLength(2);
    const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.IPAMConfig.IPv4Address}}{{end}}';
    for (const { hostname } of members) {
      const [has, declared] = (await c.engine.docker('inspect', '-f', format, hostname)).split(' ');
      expect(has).toBe(declared);
      expect(await c.engine.inNode(hostname, 'info', '-f', '{{json .Labels}}')).toBe('["rack=7"]');
    }
  });

  it('runs a service that is deployed through the context of skep connect', async () => {
    const connect = startSkep(c.workspace, ['connect', c.name], {
      DOCKER_HOST: c.engine.dockerHost,
      DOCKER_CONFIG: dockerConfig,
    });
    const env = { ...process.env, DOCKER_CONFIG: dockerConfig, DOCKER_HOST: undefined, DOCKER_CONTEXT: undefined };
    await expect.poll(connect.log).toContain('Open until');
    const typed = await runAdvice(connect.log(), ON_CONTROLLER_HOST.listNodes(`skep-${c.name}`), (line) =>
      exec('sh', ['-c', line], { env }),
    );
    expect(typed.stdout).toContain('Leader');
    const how = ['--detach', '--no-resolve-image', '--name', 'hello', '--mode', 'global'];
    const publish = ['--publish', 'mode=host,target=8080,published=8080', '--constraint', 'node.labels.tier==web'];
    const create = ['service', 'create', ...how, ...publish, SERVICE_IMAGE, 'serve'];
    await exec('docker', ['--context', `skep-${c.name}`, ...create], { env });
    expect(await connect.stop()).toBe(0);
    expect((await exec('docker', ['context', 'ls', '-q'], { env })).stdout).not.toContain(`skep-${c.name}`);
    const type = await openTerminal(c.workspace, c.engine.dockerHost);
    const listed = await runAdvice(await type(`skep explain ${c.name}`), SKEP.docker(c.name, 'node ls'), type);
    expect(listed.trim().split('\n')).toHaveLength(6);
  });

  it('responds on the published port, and sends no request to a frozen node or one without a task', async () => {
    const manager = await c.node('managers');
    await eventually(
      'both tasks run',
      60_000,
      async () => (await runningTasks(c.engine, manager, 'hello')).length === 2,
    );
    await sleep(2_000); // until then the forwarder may still ask a node whose task had not begun to listen
    await answers(); // the managers have no task
    const frozen = await c.node('web');
    await c.engine.docker('pause', frozen);
    try {
      await sleep(2_000);
      await answers();
    } finally {
      await c.engine.docker('unpause', frozen);
    }
  });

  it('supports exec, logs and port forwarding for a task on any node, with the output and exit codes of docker', async () => {
    const type = await openTerminal(c.workspace, c.engine.dockerHost);
    const node = await c.node('web', 1);
    const task = `${c.name} hello --node ${node}`;
    const container = await c.engine.inNode(node, 'ps', '--quiet', '--filter', 'name=hello');
    const docker = `docker exec -i ${node} docker`;
    const [sent, aside] = [join(c.workspace.state, 'sent'), join(c.workspace.state, 'aside')];
    const sum = await type(`head -c 100000000 /dev/urandom | tee ${sent} | cksum`);
    /** The sum of what a line prints, what it says besides, and its exit code. */
    const outcome = (line: string) => type(`(${line}; echo "ended with $?" >&2) 2>${aside} | cksum; cat ${aside}`);
    async function beside(ours: string, dockers: string): Promise<string> {
      const seen = await outcome(ours);
      expect(seen, ours).toBe(await outcome(dockers));
      return seen;
    }
    const run = (words: string) => beside(`skep exec ${task} -- ${words}`, `${docker} exec -i ${container} ${words}`);
    const echo = "sh -c 'cat; echo aside >&2; echo heard >/proc/1/fd/1; echo warned >/proc/1/fd/2; exit 3'";
    expect(await run(`${echo} <${sent}`)).toBe(`${sum}aside\nended with 3\n`);
    expect(await run('nothing </dev/null')).toMatch(/ended with 12[67]\n$/);
    const logs = await beside(`skep logs ${task} --timestamps`, `${docker} logs --timestamps ${container}`);
    expect(logs).toMatch(/^\d+ [1-9]\d+\n.*Z warned\n.*Z warned\nended with 0\n$/);
    rmSync(sent);
    const forward = await type.keep(`skep forward ${task} 0:8080`);
    await expect.poll(forward.said).toContain('Open until');
    const [at] = /127\.0\.0\.1:\d+/.exec(forward.said()) ?? [];
    expect(await (await fetch(`http://${at}/`)).text()).not.toBe('');
    await forward.end();
  });

  it('scales up with the preloaded images, and scales down once standalone containers and global tasks are gone', async () => {
    await c.commit(overrides(4, { batch: 1 }));
    await c.untilReady(8);
    for (const node of await c.nodes()) expect(await c.engine.inNode(node, 'images', '-q', SERVICE_IMAGE)).not.toBe('');
    for (const node of await c.nodes('web'))
      await c.engine.inNode(node, 'run', '--detach', '--name', 'mydb', SERVICE_IMAGE, 'sleep', '100000');
    await c.commit(overrides(2));
    const { status } = await c.until('held', (f) => f.status.holds.some(({ reason }) => reason === 'LocalDataHeld'));
    expect(status.holds.find(({ reason }) => reason === 'LocalDataHeld')?.why).toContain('container mydb');
    expect(await c.nodes('web')).toHaveLength(4);
    const exitCodes = await startSlowlyStoppingTasks(await c.nodes('web'));
    for (const node of await c.nodes('web')) await c.engine.inNode(node, 'rm', '--force', 'mydb');
    await c.untilReady(5);
    await c.swarm('service', 'rm', 'shipper');
    expect(await Promise.all(exitCodes)).toEqual(['42', '42', '42', '42']);
    expect(await runningTasks(c.engine, await c.node('managers'), 'hello')).toHaveLength(2);
  });

  it('heals after a leader is lost with its disk, a worker loses power, and a label is changed', async () => {
    const since = now();
    const [worker = '', other = ''] = await c.nodes('web');
    const leader = (await c.members()).find(({ manager }) => manager === 'leader')?.hostname ?? '';
    await c.swarm('node', 'update', '--label-add', 'tier=db', other);
    await c.engine.docker('rm', '-f', '-v', leader);
    await c.engine.docker('kill', worker);
    await eventually('a new manager', 120_000, async () => {
      const managers = await c.nodes('managers');
      return managers.length === 3 && !managers.includes(leader);
    });
    await c.untilReady(5, since);
    expect(await c.swarmId()).toBe(swarm);
    expect(await c.nodes('web')).toEqual([worker, other]);
    expect((await c.members()).filter(({ labels }) => labels.tier === 'web')).toHaveLength(2);
  });

  it('leaks no token into a file, a log, a label or a process argument', async () => {
    const secrets = await Promise.all(['worker', 'manager'].map((role) => c.swarm('swarm', 'join-token', '-q', role)));
    for (const secret of secrets) expect(secret).toMatch(/^SWMTKN-1-/);
    const outputs = [c.controller.log()];
    for (const folder of [c.workspace.status, c.workspace.state]) {
      for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
        if (entry.isFile()) outputs.push(await readFile(join(entry.parentPath, entry.name), 'latin1'));
      }
    }
    const names = await c.nodes();
    outputs.push(await c.engine.docker('inspect', ...names), await c.engine.docker('volume', 'ls', '--format', 'json'));
    for (const name of names) outputs.push(await c.engine.docker('logs', name));
    outputs.push(await processArguments());
    expect(outputs.join('\n').length).toBeGreaterThan(10_000);
    for (const secret of secrets) for (const text of outputs) expect(text.includes(secret)).toBe(false);
  });

  it('is not affected by invalid spec files next to it, which each report their own error', async () => {
    const { workspace } = c;
    await workspace.commit(
      'broken.yaml',
      'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: broken}\nspec: {provider: local, managers: {count: 2}}\n',
    );
    const small = { managers: 1, workers: {} } as const;
    await workspace.commit(
      'noimage.yaml',
      localSpec('noimage', c.engine, 2, { ...small, local: { image: 'skep-none:1' } }),
    );
    const broken = await workspace.until('broken', 'told invalid', (f) => f.status.complaints.length > 0);
    expect(broken.status.complaints[0]).toMatch(/^broken\.yaml:4:\d+: .*1, 3, 5, 7/);
    const isStalled = ({ status }: typeof broken) => status.conditions.some(({ type }) => type === 'Stalled');
    expect((await workspace.until('noimage', 'stalled', isStalled)).status.because).toContain('skep-none:1');
    expect((await workspace.statusOf(c.name))?.status.phase).toBe('Ready');
    for (const file of ['broken.yaml', 'noimage.yaml']) await workspace.uncommit(file);
    await workspace.untilPhase('noimage', 'Deleted');
  });

  it('is deleted with its file, leaving no container, volume, network or port', async () => {
    await c.workspace.uncommit(`${c.name}.yaml`);
    await c.workspace.untilPhase(c.name, 'Deleted');
    expect(await c.engine.labelled('skep.owner')).toEqual([]);
    await expect(ask()).rejects.toThrow();
    expect(await c.controller.stop()).toBe(0);
  });
});

/** Command lines of all processes of this machine, nodes' among them. */
async function processArguments(): Promise<string> {
  const ids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const lines = await Promise.all(ids.map((id) => readFile(`/proc/${id}/cmdline`, 'latin1').catch(() => '')));
  return lines.join('\n');
}
