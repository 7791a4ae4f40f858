import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually, membersOf } from '../support/engine/docker-oracle.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { setCutOff } from '../support/hosts/failures.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

const NAMES = ['alpha', 'bravo', 'charlie', 'delta', 'echo', 'foxtrot'];

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let controller: ControllerProcess | null = null;

/** Three managers, `web` with the next two, and a spare. */
function document(over: { readonly web?: number; readonly lines?: readonly string[] } = {}): string {
  const { web = 2, lines = ['delta', 'echo'] } = over;
  const line = (name: string, pool?: string): string =>
    `      - {name: ${name}, ssh: ${hosts.addressOf(name)}${pool === undefined ? '' : `, pool: ${pool}`}}`;
  return [
    'apiVersion: skep/v1alpha1',
    'kind: ClusterSpec',
    'metadata: {name: prod}',
    'spec:',
    '  provider: hosts',
    '  managers: {count: 3}',
    `  workers: [{name: web, count: ${web}}]`,
    '  health: {unhealthyAfter: 3s, maxUnhealthy: 50%}',
    '  swarm: {dispatcherHeartbeat: 2s}',
    '  hosts:',
    `    ssh: {config: ${hosts.sshConfig}}`,
    '    machines:',
    ...['alpha', 'bravo', 'charlie'].map((name) => line(name, 'managers')),
    ...lines.map((name) => line(name, 'web')),
    line('foxtrot'),
  ].join('\n');
}

/** Measured up to 44 s, at a load of 28 on two cores. */
const LIMIT_MS = 240_000;

const names = async () => (await membersOf(engine, 'alpha')).map(({ hostname }) => hostname);

beforeAll(async () => {
  workspace = await createWorkspace();
  engine = await startEngine('hosts-found', ['--images', IMAGES]);
  hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1 });
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
});
afterAll(async () => {
  await controller?.stop();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

it(
  'a swarm is initialized on servers that have Docker, and the spare stays on standby',
  async () => {
    await workspace.commit('prod.yaml', document());
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
    expect(await names()).toEqual(['alpha', 'bravo', 'charlie', 'delta', 'echo']);
    expect(await hosts.docker('foxtrot', 'info', '-f', '{{.Swarm.LocalNodeState}}')).toBe('inactive');
  },
  2 * LIMIT_MS,
);

it(
  'the spare replaces a lost server, which stays excluded when it returns',
  async () => {
    await engine.docker('kill', 'delta');
    await eventually('the spare is in', LIMIT_MS, async () => {
      const now = await names();
      return now.includes('foxtrot') && !now.includes('delta');
    });
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
    await engine.docker('start', 'delta');
    await eventually(
      'it has left the swarm that forgot it',
      LIMIT_MS,
      async () => (await hosts.docker('delta', 'info', '-f', '{{.Swarm.LocalNodeState}}')) === 'inactive',
    );
    expect(await names()).toEqual(['alpha', 'bravo', 'charlie', 'echo', 'foxtrot']);
  },
  2 * LIMIT_MS,
);

/** As when a server hangs: connections stay open, and nobody answers. */
const signalSshd = (name: string, signal: 'STOP' | 'CONT') =>
  hosts.on(
    name,
    'sh',
    '-c',
    `ps | grep 'ssh[d]' | sed 's,^ *,,' | cut -d' ' -f1 | while read -r id; do kill -${signal} $id; done`,
  );

it(
  'a server that is removed from the spec is drained and leaves, even while SSH to a manager hangs',
  async () => {
    await signalSshd('alpha', 'STOP');
    await workspace.commit('prod.yaml', document({ web: 1, lines: [] }));
    await eventually('it is out', LIMIT_MS, async () => !(await names()).includes('echo'));
    await signalSshd('alpha', 'CONT');
    expect(await hosts.docker('echo', 'volume', 'ls', '-q')).toBe('');
  },
  2 * LIMIT_MS,
);

it(
  'a worker that was replaced during a partition leaves when that heals, and keeps its volumes',
  async () => {
    const stateOfWorker = () => hosts.docker('foxtrot', 'info', '-f', '{{.Swarm.LocalNodeState}}');
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
    await setCutOff({ hosts }, 'foxtrot', true);
    await hosts.docker('foxtrot', 'volume', 'create', 'shop_db');
    await workspace.commit('prod.yaml', document({ web: 1, lines: ['echo'] }));
    await expect.poll(names, { timeout: LIMIT_MS }).toEqual(['alpha', 'bravo', 'charlie', 'echo']);
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
    expect(await stateOfWorker()).toBe('active');

    await setCutOff({ hosts }, 'foxtrot', false);
    await expect.poll(stateOfWorker, { timeout: LIMIT_MS }).toBe('inactive');
    await expect.poll(() => hosts.docker('foxtrot', 'volume', 'ls', '-q')).toBe('shop_db');
  },
  3 * LIMIT_MS,
);

it(
  'a lost swarm is never reinitialized automatically',
  async () => {
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
    await Promise.all(
      ['echo', 'charlie', 'bravo', 'alpha'].map((name) => hosts.docker(name, 'swarm', 'leave', '--force')),
    );
    const words = 'skep never creates a second swarm automatically';
    await workspace.until('prod', words, ({ status }) => status.because.includes(words), LIMIT_MS);
    expect(await hosts.docker('alpha', 'info', '-f', '{{.Swarm.LocalNodeState}}')).toBe('inactive');
  },
  2 * LIMIT_MS,
);
