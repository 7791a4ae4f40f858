// hosts-network: how soon the controller reports a cut overlay network, and how much CPU time its network checks use on a server.
//
// Usage: npm run bench -- hosts network [CUTS [SECONDS]]     default 5 and 180; needs root
// Three servers with systemd run five services on two overlay networks, with three published ports. The CPU time of all their processes is
// measured for SECONDS with the checks, and for SECONDS with `care.network: Off` as the baseline.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runnerImport } from 'vite';
import { parseDocument } from 'yaml';
import { root } from './place.mjs';

const support = async (name) => (await runnerImport(join(root, 'test/support', `${name}.ts`))).module;
const [{ SERVICE_IMAGE }, { startSystemdHosts }, { createWorkspace, startProgram }] = await Promise.all(
  ['engine/real-engine', 'hosts/systemd-hosts', 'real-cluster/controller-process'].map(support),
);

const NAMES = ['alpha', 'bravo', 'charlie'];
const DROP_VXLAN = ['INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP'];
/** The CPU time of all processes and their exited children, in 1/100 s. */
const CPU_TICKS =
  "cat /proc/[0-9]*/stat 2>/dev/null | sed 's/.*) //' | awk '{ sum += $12 + $13 + $14 + $15 } END { print sum }'";
/** The same for the scripts that have run over SSH: the checks of networks, disks and other host conditions. */
const SCRIPT_TICKS = "cat /proc/[0-9]*/stat 2>/dev/null | awk '$2 ~ /^.sshd/ { sum += $16 + $17 } END { print sum }'";

export async function measure(cuts = 5, seconds = 180) {
  const { engine, hosts } = await startSystemdHosts('bench-net', NAMES);
  const place = await createWorkspace();
  const skep = (...args) => startProgram(join(root, 'bin/skep.js'), place, args);
  const until = (what, check) => place.until('bench', what, ({ status }) => check(status));
  const isHealthy = ({ phase, ports = [] }) =>
    phase === 'Ready' && ports.length === 3 && ports.every(({ answering }) => answering.length === NAMES.length);

  /** The share of a core that each server uses, in percent. */
  async function cpuShares(ticks) {
    const read = () => Promise.all(NAMES.map(async (name) => Number(await hosts.on(name, 'sh', '-c', ticks))));
    const [before, startedAt] = [await read(), performance.now()];
    await sleep(seconds * 1000);
    const after = await read();
    return after.map((total, i) => (total - before[i]) / ((performance.now() - startedAt) / 1000));
  }

  try {
    await deployServices(hosts);
    const adopt = skep(
      'adopt',
      `root@${hosts.addressOf('alpha')}`,
      '-F',
      hosts.sshConfig,
      '--name=bench',
      '--yes-i-know=bench',
    );
    if ((await adopt.ended) !== 0) throw new Error(adopt.log());
    skep('run', '--log-level', 'warn');
    await until('healthy', isHealthy);

    for (let cut = 0; cut < cuts; cut++) {
      // Spreads the cuts over the interval between two quick probes, starting with the worst case.
      await sleep((cut / cuts) * 15_000);
      await hosts.on('charlie', 'iptables', '-I', ...DROP_VXLAN);
      const startedAt = performance.now();
      await until('reporting the cut', ({ unreached = [] }) => unreached.some(({ kind }) => kind === 'PacketsLost'));
      console.log(`cut reported after ${((performance.now() - startedAt) / 1000).toFixed(1)} s`);
      await hosts.on('charlie', 'iptables', '-D', ...DROP_VXLAN);
      await until('healthy', isHealthy);
    }

    const [checked, scripts] = await Promise.all([cpuShares(CPU_TICKS), cpuShares(SCRIPT_TICKS)]);
    console.log(`all scripts: ${scripts.map((share) => share.toFixed(2)).join(', ')} % of a core`);
    const spec = parseDocument(readFileSync(join(place.specs, 'bench.yaml'), 'utf8'));
    spec.setIn(['spec', 'care', 'network'], 'Off');
    await place.commit('bench.yaml', `${spec}`);
    await until('unchecked', ({ ports }) => ports === undefined);
    const baseline = await cpuShares(CPU_TICKS);
    for (const [i, name] of NAMES.entries())
      console.log(
        `${name}: ${checked[i].toFixed(2)} % of a core with checks, ${baseline[i].toFixed(2)} % without; ` +
          `difference ${(checked[i] - baseline[i]).toFixed(2)}, ratio ${(checked[i] / baseline[i]).toFixed(2)}`,
      );
  } finally {
    await place.remove();
    await hosts.remove();
    await engine.down();
  }
}

/** Containers have no IPVS, so the services use DNS round robin and publish in host mode. */
async function deployServices(hosts) {
  await hosts.makeSwarm(1);
  const networks = ['front', 'back'];
  for (const network of networks) await hosts.docker('alpha', 'network', 'create', '--driver=overlay', network);
  for (let i = 0; i < 5; i++) {
    const publish = i < 3 ? [`--publish=mode=host,published=${8081 + i},target=8080`] : [];
    const options = ['--mode=global', '--endpoint-mode=dnsrr', `--network=${networks[i % 2]}`, ...publish];
    await hosts.docker(
      'alpha',
      'service',
      'create',
      '--detach',
      '--no-resolve-image',
      `--name=app${i}`,
      ...options,
      SERVICE_IMAGE,
    );
  }
}
