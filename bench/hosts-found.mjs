// hosts-found: the time from a file's rename into the directory of a running controller until its status says Ready, for 3+2 servers that
// have engines and no swarm. hosts-baseline.sh runs in alternating pairs.
//
// Usage: npm run bench -- hosts found [PAIRS]     default 5; needs root (it brings up an engine of the tests' own)
import { baseline, forget, NAMES, openEngine } from './hosts-place.mjs';
import { comparePairs, image } from './place.mjs';

export async function measure(pairs = 5) {
  const at = await openEngine('bench-found', image.split(':')[1]);
  const controller = at.startController();
  try {
    const hosts = await at.servers({ image, subnet: 1 });
    const leave = () => Promise.all(NAMES.map((name) => hosts.docker(name, 'swarm', 'leave', '--force')));
    await comparePairs(
      pairs,
      async (i) => {
        forget(hosts);
        const began = performance.now();
        await at.place.commit(`f${i}.yaml`, document(`f${i}`, hosts));
        await at.place.untilPhase(`f${i}`, 'Ready', 300_000);
        const took = performance.now() - began;
        await at.run('release', `f${i}`, '--yes-i-know', `f${i}`);
        await leave();
        return took;
      },
      async () => {
        forget(hosts);
        const took = await baseline(hosts, 'found');
        await leave();
        return took;
      },
    );
    await hosts.remove();
  } finally {
    await controller.stop();
    await at.close();
  }
}

const document = (name, hosts) => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: ${name}}
spec:
  provider: hosts
  managers: {count: 3}
  workers: [{name: web, count: 2}]
  hosts:
    ssh: {config: ${hosts.sshConfig}}
    machines:
${NAMES.map((each, i) => `      - {name: ${each}, ssh: ${hosts.addressOf(each)}, pool: ${i < 3 ? 'managers' : 'web'}}`).join('\n')}
`;
