import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { ON_CONTROLLER_HOST, ON_SERVER, SKEP } from '../../src/model/commands.ts';
import type { HostFacts } from '../../src/model/hosts/host-facts.ts';
import { checkHost } from '../../src/operations/doctor/check-host.ts';
import { checkTestNode } from '../../src/operations/doctor/check-node.ts';
import { demoLocalCluster } from '../../src/operations/doctor/diagnose-clusters.ts';
import type { HostPreflight } from '../../src/providers/host-preflight.ts';
import { createHostPreflight } from '../../src/providers/local/doctor/preflight.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { NODE_FLAGS, NODE_IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { startRegistry } from '../support/engine/registry.ts';
import { createWorkspace } from '../support/real-cluster/controller-process.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const never = new AbortController().signal;

describe("the doctor's host check", () => {
  let engine: RealEngine;
  let exam: HostPreflight;
  const told: string[] = [];
  beforeAll(async () => {
    engine = await startEngine('exam');
    const onProgress = (text: string) => void told.push(text);
    exam = createHostPreflight({
      find: async () => ({ host: engine.dockerHost, source: 'a test' }),
      clock: systemClock,
      random: systemRandom,
      onProgress,
    });
  });
  afterAll(async () => {
    exam?.close();
    await engine?.down();
  });
  const local = async (overrides: object) => ({
    ...(await demoLocalCluster()).local,
    image: NODE_IMAGES.newest,
    ...overrides,
  });
  const probes = () => engine.docker('ps', '-aq', '--filter', 'name=skep-probe-');

  it('reports the same engine facts as docker', async () => {
    const port = '127.0.0.1:38080';
    await engine.docker('network', 'create', '--subnet', engine.subnet(9), '--label', 'skep.cluster=x', 'seen');
    await engine.docker('run', '-d', '--name', 'holder', '-p', `${port}:80`, 'skep-test-service:1');
    const answer = await exam.engine(never);
    const [version, root] = (await engine.docker('info', '--format', '{{.ServerVersion}} {{.DockerRootDir}}')).split(
      ' ',
    );
    await engine.docker('rm', '-f', 'holder');
    await engine.docker('network', 'rm', 'seen');
    expect(answer).toMatchObject({ answers: true, facts: { version, dataRoot: root, rootless: false } });
    if (!answer.answers) return;
    expect(answer.facts.networks).toContainEqual({ name: 'seen', cluster: 'x', subnets: [engine.subnet(9)] });
    expect(answer.facts.published).toContainEqual({
      container: 'holder',
      cluster: null,
      address: '127.0.0.1',
      port: 38_080,
    });
    expect(answer.facts.host?.listening).toContainEqual({ address: '127.0.0.1', port: 38_080 });
    expect(Math.abs(answer.facts.clockAheadMs ?? Number.NaN)).toBeLessThan(1_000);
  });

  it('runs a node as declared, and leaves nothing behind', async () => {
    const volumes = await engine.docker('volume', 'ls', '-q');
    expect(await exam.tryNode(await local(NODE_FLAGS), false, never)).toMatchObject({ kind: 'runs', further: {} });
    expect(await probes()).toBe('');
    expect(await engine.docker('volume', 'ls', '-q')).toBe(volumes);
  });

  it('finds what a node needs where privileged containers are refused', async () => {
    expect(await exam.tryNode(await local({}), false, never)).toMatchObject({
      kind: 'runs',
      further: { privileged: false, capAdd: ['SYS_ADMIN', 'NET_ADMIN'] },
    });
    expect(await probes()).toBe('');
  });

  it('reports why a node does not run', async () => {
    const trial = await exam.tryNode(await local({ privileged: false }), false, never);
    expect(trial).toMatchObject({ kind: 'fails', why: expect.stringMatching(/its engine exited with code \d+: ./) });
    expect(await probes()).toBe('');
  });

  it('pulls nothing unless requested', async () => {
    expect(await exam.tryNode(await local({ image: 'nowhere.invalid/none:1' }), false, never)).toEqual({
      kind: 'no-image',
      why: null,
    });
    const pulled = await exam.tryNode(await local({ image: 'nowhere.invalid/none:1' }), true, never);
    expect(pulled).toMatchObject({ kind: 'no-image', why: expect.stringContaining('nowhere.invalid') });
  });

  it('prints commands that work, even if an image cannot be pulled', async () => {
    const workspace = await createWorkspace();
    onTestFinished(() => workspace.remove());
    const type = await openTerminal(workspace, engine.dockerHost);
    const wanted = await demoLocalCluster();
    // This engine cannot reach Docker's registry.
    await engine.docker('tag', SERVICE_IMAGE, 'alpine');
    const answer = await exam.engine(never);
    if (!answer.answers) throw new Error('the engine does not answer');
    const judged = (host: HostFacts | null): string =>
      checkHost({ ...answer.facts, host }, [wanted])
        .map(({ cure }) => cure)
        .join('\n');
    expect(await runAdvice(judged(null), ON_CONTROLLER_HOST.showLimitsOfEngine(), type)).toContain(
      'max_user_instances',
    );
    const full = answer.facts.host && { ...answer.facts.host, disk: { free: 1, total: 2 } };
    expect(await runAdvice(judged(full), ON_SERVER.showDiskUse(), type)).toContain('RECLAIMABLE');

    const [image, file] = ['nowhere.invalid/node:1', join(workspace.state, 'node.tar')];
    await engine.docker('tag', NODE_IMAGES.newest, image);
    await engine.docker('save', '-o', file, image);
    await engine.docker('rmi', image);
    const lacks = await exam.tryNode(await local({ ...NODE_FLAGS, image }), true, never);
    const { cure } = checkTestNode(lacks, wanted);
    await runAdvice(cure ?? '', ON_CONTROLLER_HOST.load(), (line) => type(line.replace('FILE', file)));
    expect(await exam.tryNode(await local({ ...NODE_FLAGS, image }), false, never)).toMatchObject({ kind: 'runs' });
    const untried = checkTestNode({ kind: 'no-image', why: null }, wanted);
    expect(await runAdvice(untried.cure ?? '', SKEP.doctor(), type.said)).toContain('Docker');
  });

  it('runs a node from an image that was pulled as advised', async () => {
    const workspace = await createWorkspace();
    const registry = startRegistry('127.0.0.1:5444');
    onTestFinished(async () => {
      registry.close();
      await workspace.remove();
    });
    const shell = await openTerminal(workspace, engine.dockerHost);
    const type = (line: string) => shell(`DOCKER_CONFIG=${registry.login} ${line}`);
    const image = `${registry.address}/node:1`;
    await engine.docker('tag', NODE_IMAGES.newest, image);
    await eventually('the registry takes it', 30_000, () => type(`docker push -q ${image}`));
    await engine.docker('rmi', image);
    const wanted = await demoLocalCluster();
    const overrides = await local({ ...NODE_FLAGS, image });
    const { cure } = checkTestNode(await exam.tryNode(overrides, false, never), { ...wanted, local: overrides });
    await runAdvice(cure ?? '', ON_CONTROLLER_HOST.pull(image), type);
    expect(await exam.tryNode(overrides, false, never)).toMatchObject({ kind: 'runs' });
  });

  it('cleans up when it is interrupted, and removes the leftovers of an earlier run that was killed', async () => {
    const old = String(Date.now() - 11 * 60_000);
    const label = (name: string, value: string) => ['--label', `${name}=${value}`];
    const left = (name: string, created: string) =>
      engine.docker(
        'create',
        '--name',
        name,
        ...label('skep.owner', 'probe'),
        ...label('skep.pool', 'probe'),
        ...label('skep.created', created),
        'skep-test-service:1',
      );
    await left('skep-probe-killed', old);
    await left('skep-probe-another', String(Date.now()));
    const stop = new AbortController();
    const trial = exam.tryNode(await local(NODE_FLAGS), false, stop.signal);
    trial.catch(() => {});
    await expect
      .poll(() => engine.docker('ps', '-q', '--filter', 'name=skep-probe-'), { timeout: 20_000 })
      .not.toBe('');
    stop.abort();
    await expect(trial).rejects.toThrow();
    const names = await engine.docker('ps', '-a', '--filter', 'name=skep-probe-', '--format', '{{.Names}}');
    expect(names).toBe('skep-probe-another');
  });
});
