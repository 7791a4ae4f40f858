import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { array, constantFrom, sample } from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runProgram } from '../../src/base/run-program.ts';
import { readEnvFile } from '../../src/compose/env-file.ts';
import { createStacks } from '../../src/controller/stacks/stacks.ts';
import { recordingEngine } from '../support/engine/recording-engine.ts';
import { aRef } from '../support/planner/builders.ts';
import { removeFolder } from '../support/remove-folder.ts';

const NEVER = new AbortController().signal;

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-'));
});
afterAll(() => removeFolder(folder));

/** Everything of a service that goes another way through `docker stack config`, or that skep adds to. */
const COMPOSE = `
x-common: &common
  logging: {driver: json-file, options: {max-size: 10m}}
  deploy: &deploy
    update_config: {parallelism: 2, delay: 5s, order: start-first, failure_action: rollback, max_failure_ratio: 0.2}
    restart_policy: {condition: on-failure, delay: 3s, max_attempts: 3, window: 90s}
services:
  web:
    <<: *common
    image: "\${REGISTRY}/web:\${TAG:-latest}"
    command: ["sh", "-c", "echo $$HOME \\"$$1\\""]
    environment: {PASSWORD: "\${PASSWORD}", EMPTY: "", GIVEN: , MISSING: , PRICE: "5$$", NUMBER: 0123, YES: yes}
    ports: ["8080-8081:80-81", {target: 53, published: 53, protocol: udp, mode: host}]
    volumes: ["data:/data:ro", "/etc/hosts:/hosts:ro", {type: tmpfs, target: /tmp, tmpfs: {size: 1000}}]
    configs: [plain, {source: named, target: /named, uid: "1", mode: 0440}]
    secrets: [key]
    networks: {back: {aliases: [www]}, default: }
    healthcheck: {test: "curl -f http://localhost", interval: 1m30s, retries: 3, start_period: 5s}
    ulimits: {core: 0, nofile: {soft: 1000, hard: 2000}}
    stop_grace_period: 1m
    extra_hosts: ["db:10.0.0.1"]
    cap_drop: [ALL]
    sysctls: {net.core.somaxconn: 1024}
  jobs:
    <<: *common
    image: jobs
    env_file: [./jobs.env]
    init: true
    deploy:
      <<: *deploy
      mode: global
      labels: {traefik.rule: "Host(\`a.test\`) && PathPrefix(\`/$$x\`)"}
      resources: {limits: {cpus: "0.50", memory: 50M}, reservations: {memory: 20M}}
      placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.zone}]}
networks:
  back: {driver_opts: {encrypted: ""}, attachable: true}
volumes:
  data: {driver_opts: {type: nfs, device: ":/x"}}
configs:
  plain: {file: ./plain.txt}
  named: {file: ./plain.txt, name: "named-\${TAG:-1}"}
secrets:
  key: {file: ./key.txt}
`;

/** The services of `shop.yaml` in this folder: as `docker stack deploy` makes them with these variables, and as skep does. */
async function madeByBoth(env: string): Promise<readonly [readonly unknown[], readonly unknown[]]> {
  writeFileSync(join(folder, 'shop.env'), env);
  const theirs = await recordingEngine();
  const docker = execFileSync('sh', ['-c', 'command -v docker'], { encoding: 'utf8' }).trim();
  const file = ['-c', join(folder, 'shop.yaml')];
  const args = ['--host', `unix://${theirs.socket}`, 'stack', 'deploy', '--detach=true', ...file, 'shop'];
  const values = readEnvFile(Buffer.from(env), 'shop.env');
  const ran = await runProgram(docker, args, { env: values, limitMs: 60_000 }, NEVER);
  expect(ran).toMatchObject({ code: 0 });

  const ours = await recordingEngine();
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], env: 'shop.env' }];
  const ref = aRef({ spec: { provider: 'local', stacks } });
  const deployer = createStacks({ specs: folder, env: process.env, run: runProgram });
  const [look] = await deployer.observe(ref, {}, NEVER);
  const wanted = look?.desired?.ok ? look.desired.value : expect.fail(JSON.stringify(look?.desired));
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  const services = wanted.services.map(({ name }) => name);
  const step = { kind: 'deploy', stack: 'shop', hash: wanted.hash, services, kept: {}, first: [], why: 'new' } as const;
  deployer.start(ref, ours.provider, step, NEVER);
  await ended;
  expect((await deployer.observe(ref, {}, NEVER))[0]?.last?.problem).toBeNull();
  ours.close();
  theirs.close();
  return [theirs.services(), ours.services()];
}

it('skep creates the same services as docker stack deploy', async () => {
  const files = { 'shop.yaml': COMPOSE, 'jobs.env': 'A=1 # 2\nGIVEN\n', 'plain.txt': 'p', 'key.txt': 'k' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const [theirs, ours] = await madeByBoth(`REGISTRY=r.test:5000\nPASSWORD="a#b \\"c\\" $$d"\nGIVEN=given\n`);
  expect(ours).toEqual(theirs);
  expect(ours).toHaveLength(2);
  expect(ours[1]).toHaveProperty('TaskTemplate.ContainerSpec.Env', expect.arrayContaining(['PASSWORD=a#b "c" $d']));
});

/** What one library for YAML, or JSON, may read otherwise than another, in pieces. */
const PIECES = [
  ...[
    '0',
    '1',
    '12',
    '4567',
    'e',
    'E',
    '.',
    '-',
    '+',
    '_',
    'x',
    'o',
    ':',
    'inf',
    'nan',
    'null',
    'true',
    'yes',
    '~',
    '=',
  ],
  ...['\n', '\n', '\n', ' ', ' ', '\t', '\r', '\x07', '\x7f', '\x85', '\x9f', '\xa0', '\ufeff', 'é', '😀', '$$'],
  ...[
    ': ',
    ' #',
    '- ',
    "'",
    '"',
    '\\',
    '|',
    '>',
    '%',
    '@',
    '`',
    '&a',
    '*a',
    '!',
    '{',
    '}',
    '[',
    ']',
    ',',
    '?',
    '<<',
    'word ',
  ],
];

it('values pass through docker stack config and skep unchanged', async () => {
  const drawn = sample(array(constantFrom(...PIECES), { minLength: 1, maxLength: 6 }), { seed: 7, numRuns: 1_000 });
  const values = ['12e4567', '\nset -e\nexec web', '\n set -e\nexec web', ...drawn.map((pieces) => pieces.join(''))];
  const environment = Object.fromEntries(values.map((value, n) => [`V${n}`, value]));
  const web = { image: 'web', command: values.slice(0, 50), environment, deploy: { labels: environment } };
  // YAML takes some of these letters in JSON for the end of a line.
  const text = JSON.stringify({ services: { web } }).replace(
    /[\x7f-\x9f\ufeff]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  writeFileSync(join(folder, 'shop.yaml'), text);
  const [theirs, ours] = await madeByBoth('');
  expect(ours).toEqual(theirs);
  expect(ours).toHaveLength(1);
});
