// hosts-upgrade: the time to upgrade 3+2 servers in place from Docker 20.10 to 28.5.2, under two services that are asked ten times a second:
// `one` has a single task, `two` has two. hosts-baseline.sh runs in alternating pairs. Also prints how long nobody answered.
//
// Usage: npm run bench -- hosts upgrade [PAIRS [SETTLE]]     default 2 and 5 s; needs root (it brings up an engine of the tests' own)
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { baseline, NAMES, openEngine } from './hosts-place.mjs';
import { comparePairs, root } from './place.mjs';

const made = (script) => execFileSync(join(root, 'test/env', script), { encoding: 'utf8' }).trim();
const SERVICE = 'skep-test-service:1';

export async function measure(pairs = 2, settle = 5) {
  const at = await openEngine('bench-hup', 'service');
  const controller = at.startController();
  let subnet = 0;
  /** On new servers each time: packages do not go back. */
  async function underLoad(upgrade) {
    const hosts = await at.servers({ image: 'host', subnet: ++subnet, packages: made('host-packages') });
    await hosts.makeSwarm(3);
    const archive = join(at.place.state, '../service.tar');
    await at.engine.docker('save', '-o', archive, SERVICE);
    for (const name of NAMES) {
      await at.engine.docker('cp', archive, `${name}:/service.tar`);
      await hosts.docker(name, 'load', '-qi', '/service.tar');
    }
    const create = ['service', 'create', '--detach', '--no-resolve-image'];
    const asked = [1, 2].map(async (tasks) => {
      const publish = `mode=host,target=8080,published=${8080 + tasks}`;
      const name = tasks === 1 ? 'one' : 'two';
      await hosts.docker('alpha', ...create, '--name', name, '--replicas', tasks, '--publish', publish, SERVICE);
      return { name, stop: await ask(NAMES.map(hosts.addressOf), 8080 + tasks) };
    });
    const services = await Promise.all(asked);
    const took = await upgrade(hosts);
    for (const { name, stop } of services) {
      const { lost, longest } = await stop();
      console.log(`  ${name}: nobody answered for ${lost} ms, at most ${longest} ms at a time`);
    }
    await hosts.remove();
    return took;
  }
  try {
    await at.engine.docker(
      'import',
      '--change',
      'CMD ["/sbin/init"]',
      join(made('instance-image'), 'engine.tar'),
      'host',
    );
    await comparePairs(
      pairs,
      () => underLoad((hosts) => bySkep(at, hosts, settle)),
      () => underLoad((hosts) => baseline(hosts, 'upgrade', settle)),
      { warmUps: 0 },
    );
  } finally {
    await controller.stop();
    await at.close();
  }
}

async function bySkep({ place, run }, hosts, settle) {
  await run('adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod');
  await place.untilPhase('prod', 'Ready');
  const document = await readFile(join(place.specs, 'prod.yaml'), 'utf8');
  const options = `  engine: {version: "28.5.2"}\n  rollout: {settle: ${settle}s}\n`;
  const began = performance.now();
  await place.commit('prod.yaml', document.replace('  managers:\n', `${options}  managers:\n`));
  await place.until('prod', 'upgrading', ({ status }) => status.phase !== 'Ready');
  await place.until('prod', 'upgraded', ({ status }) => status.phase === 'Ready', 1_800_000);
  const took = performance.now() - began;
  const versions = await hosts.docker('alpha', 'node', 'ls', '--format', '{{.EngineVersion}}');
  if (!versions.split('\n').every((version) => version.startsWith('28.5.2')))
    throw new Error(`still there: ${versions}`);
  await run('release', 'prod', '--yes-i-know', 'prod');
  return took;
}

/** Asks a service ten times a second, wherever its tasks are. Resolves when it answers. */
async function ask(addresses, port) {
  const answers = [];
  let last = addresses[0];
  const from = (host) =>
    new Promise((resolve, reject) => {
      const request = get({ host, port, agent: false, timeout: 2_000 }, (response) =>
        resolve(response.resume() && host),
      );
      request.on('error', reject).on('timeout', () => request.destroy(new Error('no answer')));
    });
  async function isAnswered() {
    const found = await from(last).catch(() => Promise.any(addresses.map(from)).catch(() => null));
    last = found ?? last;
    return found !== null;
  }
  while (!(await isAnswered())) await sleep(100);
  const timer = setInterval(() => answers.push(isAnswered()), 100);
  return async () => {
    clearInterval(timer);
    const gaps = (await Promise.all(answers))
      .map((isOk) => (isOk ? ' ' : 'x'))
      .join('')
      .split(/ +/);
    const longest = Math.max(...gaps.map(({ length }) => length));
    return { lost: 100 * gaps.join('').length, longest: 100 * longest };
  };
}
