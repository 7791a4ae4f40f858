// hosts-adopt: the time of `skep adopt` for a swarm of 3+2 servers that this computer never saw. hosts-baseline.sh runs in alternating pairs.
//
// Usage: npm run bench -- hosts adopt [PAIRS]     default 5; needs root (it brings up an engine of the tests' own)
import { baseline, forget, openEngine } from './hosts-place.mjs';
import { comparePairs, image } from './place.mjs';

export async function measure(pairs = 5) {
  const at = await openEngine('bench-adopt', image.split(':')[1]);
  try {
    const hosts = await at.servers({ image, subnet: 1 });
    await hosts.makeSwarm(3);
    const [first] = hosts.names;
    const agreed = ['--name', 'prod', '--yes-i-know', 'prod'];
    await comparePairs(
      pairs,
      async () => {
        forget(hosts);
        const took = await at.run('adopt', hosts.addressOf(first), '-F', hosts.sshConfig, ...agreed);
        await at.run('release', 'prod', '--yes-i-know', 'prod');
        return took;
      },
      async () => {
        forget(hosts);
        const took = await baseline(hosts, 'adopt');
        await hosts.docker(first, 'config', 'rm', 'record');
        return took;
      },
    );
    await hosts.remove();
  } finally {
    await at.close();
  }
}
