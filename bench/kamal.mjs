// @ts-check
// kamal: compares skep with Kamal. Each releases the same application to a server of its own, from a third container.
//
// Usage: npm run bench -- kamal ROOT PROXY [PAIRS] [PART...]      default: 5 pairs of every part; needs root
//   ROOT    a tar of a root file system with glibc and these commands: kamal, git, ssh, bash, tar, iptables, and dockerd and
//           docker 28 with buildx
//   PROXY   a static kamal-proxy binary
//   PART    release, rollback, latency, commands, memory, throughput or volume
// BENCH_TIMELINE=1 also prints each command's output, Docker's events and the controller's log, in order of time.
// Exits with 1 if a request or a command failed.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { startLab } from './kamal/lab.mjs';
import { PARTS } from './kamal/parts.mjs';
import { setUpKamal, setUpSkep } from './kamal/tools.mjs';
import { host } from './place.mjs';

const [rootTar = '', proxy = '', ...words] = process.argv.slice(2);
const pairs = /^[1-9]\d*$/.test(words[0] ?? '') ? Number(words.shift()) : 5;
if (![rootTar, proxy].every(existsSync) || !words.every((word) => Object.hasOwn(PARTS, word))) {
  console.error('Usage: npm run bench -- kamal ROOT PROXY [PAIRS] [PART...]');
  console.error(`ROOT is a tar with Kamal, PROXY is kamal-proxy, and the parts are: ${Object.keys(PARTS).join(', ')}`);
  process.exit(2);
}

const lab = await startLab(resolve(rootTar));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => lab.stop().finally(() => process.exit(1)));
try {
  const [skep, kamal] = await Promise.all([setUpSkep(lab), setUpKamal(lab, resolve(proxy))]);
  console.log(`${host()}, Kamal ${await lab.onLaptop('kamal version')}, ${pairs} pairs`);
  const selected = Object.entries(PARTS).filter(([name]) => words.length === 0 || words.includes(name));
  for (const [name, measure] of selected)
    await measure({ lab, skep, kamal, pairs }).catch((error) => {
      console.error(`The part ${name} failed: ${error.message}`);
      process.exitCode = 1;
    });
} finally {
  await lab.stop();
}
