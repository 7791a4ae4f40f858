import { createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

/** Ports that services publish, asked at 127.0.0.1 as people do right after `docker service create -p`. */
describe('ports that follow services', () => {
  const [WEB, API] = [18_087, 18_088];
  let c: RealCluster;
  beforeAll(async () => {
    c = await startRealCluster('fp', 9, { managers: 1, workers: { web: 1 }, local: { follow: undefined } });
  });
  afterAll(() => c?.down());

  const ask = async (port: number): Promise<string> =>
    (await (await fetch(`http://127.0.0.1:${port}/`, { signal: AbortSignal.timeout(1_000) })).text()).trim();
  const create = (name: string, port: number) => {
    const how = ['--detach', '--no-resolve-image', '--name', name, '--mode', 'global'];
    const publish = ['--publish', `mode=host,target=8080,published=${port}`];
    return c.swarm('service', 'create', ...how, ...publish, SERVICE_IMAGE, 'serve');
  };
  const forwarder = (port: number) => c.engine.docker('inspect', '-f', '{{.Id}}', `skep-fp-forwarder.${port}`);

  it('respond on localhost, and the cluster stays Ready meanwhile', async () => {
    await create('web', WEB);
    const began = performance.now();
    expect(await eventually('it answers', 30_000, () => ask(WEB))).not.toBe('');
    console.info(`published → localhost answers: ${Math.round(performance.now() - began)} ms`);
    const { status } = await c.until('it says where', (f) => f.status.endpoints.length > 0);
    expect(status).toMatchObject({ phase: 'Ready', endpoints: [`127.0.0.1:${WEB} -> ${WEB} (web)`] });
  });

  it('report a port that is in use, without affecting the others', async () => {
    const other = createServer().listen(API, '127.0.0.1');
    const before = await forwarder(WEB);
    await create('api', API);
    const { status } = await c.until('it says so', (f) => f.status.notices !== undefined);
    expect(status).toMatchObject({ phase: 'Ready', notices: [{ kind: 'PortClosed' }] });
    expect(status.notices?.[0]?.what).toMatch(/^api cannot .* 18088\/tcp of 127.0.0.1: another process .* uses/);
    await new Promise((resolve) => other.close(resolve));
    await c.swarm('service', 'rm', 'api');
    await c.until('it is closed', (f) => f.status.notices === undefined);
    await create('api', API);
    expect(await eventually('it answers', 30_000, () => ask(API))).not.toBe('');
    expect(await forwarder(WEB)).toBe(before);
  });

  it('track the nodes that accept tasks, with the same forwarder', async () => {
    const before = await forwarder(WEB);
    const says = () => c.engine.docker('logs', '--tail', '1', `skep-fp-forwarder.${WEB}`);
    const leadsTo = (count: number) =>
      eventually(`it leads to ${count}`, 30_000, async () =>
        expect((await says()).split('forwards to: ')[1]?.split(' ')).toHaveLength(count),
      );
    const node = await c.node('web');
    await c.swarm('node', 'update', '--availability', 'drain', node);
    await leadsTo(1);
    expect(await ask(WEB)).not.toBe('');
    await c.swarm('node', 'update', '--availability', 'active', node);
    await leadsTo(2);
    expect(await forwarder(WEB)).toBe(before);
  });

  it('explain how to diagnose a failing forwarder', async () => {
    const name = `skep-fp-forwarder.${WEB}`;
    const image = await c.engine.docker('inspect', '-f', '{{.Config.Image}}', name);
    const good = await c.engine.docker('image', 'inspect', '-f', '{{.Id}}', image);
    // Every new forwarder fails: skep makes one after the other.
    const harm =
      'for each in iptables-restore iptables-legacy-restore; do ln -sf /bin/false "$(command -v $each)"; done';
    await c.engine.docker('run', '--name', 'harmed', '--network', 'none', '--entrypoint', 'sh', image, '-c', harm);
    await c.engine.docker('commit', 'harmed', image);
    await c.engine.docker('rm', '-f', 'harmed', name);
    const isTold = ({ what }: { readonly what: string }) => what.includes(ON_CONTROLLER_HOST.showLog(name));
    const { status } = await c.until('it says so', (f) => f.status.notices?.some(isTold) === true, 120_000);
    const paste = await openTerminal(c.workspace, c.engine.dockerHost);
    await eventually('its log says why', 30_000, async () =>
      expect(
        await runAdvice(status.notices?.find(isTold)?.what ?? '', ON_CONTROLLER_HOST.showLog(name), paste),
      ).toContain('cannot forward'),
    );
    await c.engine.docker('tag', good, image);
    await c.engine.docker('rm', '-f', name);
    expect(await eventually('it answers', 60_000, () => ask(WEB))).not.toBe('');
  });

  it('close with their services', async () => {
    await c.swarm('service', 'rm', 'web', 'api');
    await c.until('none is left', (f) => f.status.endpoints.length === 0);
    await expect(ask(WEB)).rejects.toThrow();
  });

  it('are removed with the cluster', async () => {
    await create('web', WEB);
    await eventually('it answers', 30_000, () => ask(WEB));
    await c.workspace.uncommit('fp.yaml');
    await c.workspace.untilPhase('fp', 'Deleted');
    expect(await c.engine.labelled('skep.cluster=fp')).toEqual([]);
  });
});
