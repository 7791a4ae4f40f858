// idle-stacks: what skep does while a hundred stacks stay as their files say. Nothing is right: no docker client started, no service
// updated, no task replaced.
//
// Usage: npm run bench -- idle-stacks [-- MINUTES [STACKS]]     default 60 minutes, 100 stacks; needs root (it brings up an engine of the tests' own)
// Each stack has one service with one task. The docker client is counted by a program of the same name before it on the PATH; any other
// child shows in the CPU time of the controller's children.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { document, machine, openPlace } from './place.mjs';

const [minutes, count] = [Number(process.argv[2] ?? 60), Number(process.argv[3] ?? 100)];
const SETTLE_MS = 30_000;

const counting = mkdtempSync(join(tmpdir(), 'skep-counting-'));
const log = join(counting, 'calls');
const client = execFileSync('sh', ['-c', 'command -v docker'], { encoding: 'utf8' }).trim();
writeFileSync(log, '');
writeFileSync(join(counting, 'docker'), `#!/bin/sh\necho "$*" >>${log}\nexec ${client} "$@"\n`);
chmodSync(join(counting, 'docker'), 0o755);

const place = await openPlace('bench-quiet', {
  images: `${machine().split(':').at(-1)},service`,
  env: { PATH: `${counting}:${process.env.PATH}` },
});

const calls = () => readFileSync(log, 'utf8').split('\n').filter(Boolean).length;
/** Of the controller and of its children, in hundredths of a second. */
function cpu() {
  const fields = readFileSync(`/proc/${place.pid}/stat`, 'utf8').split(') ')[1].split(' ').map(Number);
  return { own: fields[11] + fields[12], children: fields[13] + fields[14] };
}
/** The version of each service, and the tasks. */
function swarm() {
  const node = place.docker(
    'ps',
    '--filter',
    'label=skep.cluster=quiet',
    '--filter',
    'name=-managers-',
    '--format',
    '{{.Names}}',
  );
  const ask = (command) =>
    execFileSync(client, ['exec', node, 'sh', '-c', command], { env: place.env, encoding: 'utf8' });
  return {
    services: ask(`docker service inspect -f '{{.ID}} {{.Version.Index}}' $(docker service ls -q)`)
      .split('\n')
      .sort()
      .join('\n'),
    tasks: ask(`docker service ps --no-trunc -q $(docker service ls -q)`).split('\n').sort().join('\n'),
  };
}

try {
  mkdirSync(join(place.specs, 'stacks'));
  const compose = { services: { web: { image: 'skep-test-service:1', command: ['sleep', '100000'] } } };
  writeFileSync(join(place.specs, 'stacks', 'one.yaml'), JSON.stringify(compose));
  const names = Array.from({ length: count }, (_, i) => `s${i}`);
  const spec = `  stacks: [${names.map((name) => `{name: ${name}, compose: [stacks/one.yaml]}`).join(', ')}]\n`;
  place.commit(
    'quiet',
    document('quiet', place.subnet(1), 1, 1, { spec, local: '    preloadImages: ["skep-test-service:1"]\n' }),
  );
  const healthy = ({ stacks = [] }) => stacks.filter(({ state }) => state === 'Healthy').length;
  // Each wait has a limit, and a busy machine needs longer for all of them.
  for (let some = 10; some < count + 10; some += 10)
    await place.until('quiet', 'healthy', (status) => healthy(status) >= Math.min(some, count), 500);
  await sleep(SETTLE_MS);
  const before = { calls: calls(), cpu: cpu(), ...swarm() };
  console.log(`${machine()}; ${count} stacks are healthy after ${before.calls} calls of docker`);
  await sleep(minutes * 60_000);
  const after = { calls: calls(), cpu: cpu(), ...swarm() };
  console.log(`in ${minutes} minutes: ${after.calls - before.calls} calls of docker`);
  console.log(
    `CPU seconds: ${(after.cpu.own - before.cpu.own) / 100} of skep, ${(after.cpu.children - before.cpu.children) / 100} of its children`,
  );
  console.log(
    `${after.services.split('\n').filter(Boolean).length} services: ${after.services === before.services ? 'none updated' : 'CHANGED'}`,
  );
  console.log(`tasks: ${after.tasks === before.tasks ? 'none replaced' : 'CHANGED'}`);
} finally {
  await place.close();
  rmSync(counting, { recursive: true });
}
