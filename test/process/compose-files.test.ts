import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type RunProgram, runProgram } from '../../src/base/run-program.ts';
import { createRenderer } from '../../src/compose/render.ts';
import { withoutClient } from '../../src/compose/without-client.ts';
import { stackServices } from '../../src/controller/stacks/stack-services.ts';
import { aRef } from '../support/planner/builders.ts';
import { removeFolder } from '../support/remove-folder.ts';

const examples = fileURLToPath(new URL('../../manifests/examples/stacks', import.meta.url));
const NEVER = new AbortController().signal;
const noClient: RunProgram = async (program) => {
  throw Object.assign(new Error(`spawn ${program} ENOENT`), { code: 'ENOENT', path: program });
};

/** The services of a simulated swarm, from the same files. */
async function servicesBy(run: RunProgram, folder: string, compose: readonly string[], env?: string) {
  const { spec } = aRef({ spec: { stacks: [{ name: 'shop', compose, ...(env && { env }) }] } }).spec;
  const renderer = createRenderer(folder, run, async () => Buffer.of());
  const rendered = await renderer.render('shop', spec.stacks?.[0] as never, join(folder, 'demo.yaml'), NEVER);
  if (!rendered.ok) return rendered.problem;
  const { file, desired } = rendered.value;
  const names = desired.services.map(({ name }) => name);
  const step = { kind: 'deploy', stack: 'shop', hash: '', services: names, kept: {}, first: [], why: '' } as const;
  const services = stackServices({ file }, step).map(({ labels: { 'skep.deployed': _, ...labels }, ...rest }) => ({
    ...rest,
    labels,
    // The client sorts the mounts when it merges files.
    container: {
      ...rest.container,
      Mounts: rest.container?.Mounts.toSorted((a, b) => a.Target.localeCompare(b.Target)),
    },
  }));
  return services.sort((a, b) => (a.name < b.name ? -1 : 1));
}

describe('compose files, read without a docker client', () => {
  let folder = '';
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'skep-'));
  });
  afterAll(() => removeFolder(folder));

  const both = (...what: [string, readonly string[], string?]) =>
    Promise.all([servicesBy(runProgram, ...what), servicesBy(withoutClient(noClient), ...what)]);

  it.each<[string, readonly string[], string?]>([
    ['shop', ['shop/compose.yaml'], 'shop/shop.env'],
    ['proxy', ['proxy/compose.yaml']],
  ])('produce the same services as the client: the example %s', async (_, compose, env) => {
    const [theirs, ours] = await both(examples, compose, env);
    expect(ours).toEqual(theirs);
    expect(ours).toHaveLength(compose[0]?.startsWith('shop') ? 2 : 1);
  });

  it('produce the same services as the client: short forms, anchors, variables and two files', async () => {
    writeFileSync(join(folder, 'v.env'), 'COUNT=3\nEMPTY=\n');
    writeFileSync(
      join(folder, 'a.yaml'),
      `x-deploy: &deploy {replicas: 2, labels: [a=1, "skep.replicas=live"]}
services:
  web:
    image: web:\${TAG:-1}
    ports: ["8080:80", "127.0.0.1:9000-9001:90-91/udp", 70, {target: 5, published: 6, mode: host}]
    volumes: ["data:/data", "/srv/x:/x", "/srv/y:/y:ro", "/anonymous"]
    deploy:
      <<: *deploy
      placement: {constraints: ["node.labels.a==\${EMPTY:-b}"], max_replicas_per_node: 2}
      resources: {reservations: {cpus: "0.5", memory: 50M}}
      restart_policy: {condition: on-failure, max_attempts: 3}
  agent: {image: agent, deploy: {mode: global}}
volumes: {data: {}}
`,
    );
    writeFileSync(
      join(folder, 'b.yaml'),
      `services: {web: {image: other, deploy: {replicas: 5, labels: {b: "$$x"}, update_config: {order: start-first, failure_action: rollback}}}}`,
    );
    const [theirs, ours] = await both(folder, ['a.yaml', 'b.yaml'], 'v.env');
    expect(ours).toEqual(theirs);
    expect(ours).toMatchObject([
      { name: 'shop_agent', mode: 'global' },
      { replicas: 5, rollsBack: true },
    ]);
  });

  it('report an option that Swarm rejects', async () => {
    writeFileSync(join(folder, 'limit.yaml'), 'services: {web: {image: web, mem_limit: 1g}}');
    const [theirs, ours] = await both(folder, ['limit.yaml']);
    expect(theirs).toContain('limit.yaml:1: service web uses mem_limit');
    expect(ours).toBe(theirs);
  });

  it('report a missing variable, and invalid YAML', async () => {
    writeFileSync(join(folder, 'c.yaml'), `services: {web: {image: "\${TAG:?say which}"}}`);
    const [theirs, ours] = await both(folder, ['c.yaml']);
    expect(theirs).toContain('c.yaml:1: TAG requires a value (say which)');
    expect(ours).toBe(theirs);
    writeFileSync(join(folder, 'd.yaml'), 'services: [');
    expect(await servicesBy(withoutClient(noClient), folder, ['d.yaml'])).toContain('d.yaml');
  });
});
