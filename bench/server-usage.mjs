// @ts-check
// Shared by the benchmarks of an installed controller: the CPU time and the memory of a server's processes.
import { setTimeout as sleep } from 'node:timers/promises';

const TICKS_PER_SECOND = 100;
/** Arguments for pgrep. */
export const PROCESSES = {
  'the controller and its ssh clients': '-u skep-controller',
  dockerd: '-x dockerd',
  'the whole server': '.',
};

/** @typedef {(script: string) => Promise<string>} OnServer runs a shell script on the server, and returns its output */

/** @param {OnServer} onServer */
const readEach = (onServer, selection, file) =>
  onServer(`cat $(pgrep ${selection} | sed 's|.*|/proc/&/${file}|') 2>/dev/null || true`);

/**
 * The CPU time so far. Fields 14 to 17 of /proc/PID/stat have that of a process and of its exited children.
 * @param {OnServer} onServer
 */
export async function cpuSeconds(onServer, selection) {
  const lines = (await readEach(onServer, selection, 'stat')).split('\n');
  const ticks = lines.flatMap((line) => line.replace(/.*\) /, '').split(' ').slice(11, 15));
  return ticks.reduce((sum, each) => sum + Number(each), 0) / TICKS_PER_SECOND;
}

/**
 * In MB. The proportional set size (PSS) counts a page once, however many processes share it. Anonymous memory is the
 * part that the kernel cannot drop when memory is short.
 * @param {OnServer} onServer
 */
async function readMemory(onServer, selection) {
  const text = `${await readEach(onServer, selection, 'status')}\n${await readEach(onServer, selection, 'smaps_rollup')}`;
  const megabytes = (field) =>
    Math.round(
      [...text.matchAll(new RegExp(`^${field}:\\s+(\\d+) kB`, 'gm'))].reduce((sum, [, kB]) => sum + Number(kB), 0) /
        1_024,
    );
  return {
    resident: megabytes('VmRSS'),
    anonymous: megabytes('RssAnon'),
    peaks: megabytes('VmHWM'),
    pss: megabytes('Pss'),
  };
}

/** @param {OnServer} onServer */
async function describeMemory(onServer, selection) {
  const { resident, anonymous, peaks, pss } = await readMemory(onServer, selection);
  return `${resident} MB resident (${anonymous} MB anonymous, peaks add up to ${peaks} MB), ${pss} MB PSS`;
}

/**
 * The memory of the controller's own process, beside that of an idle process of the same Node.js.
 * @param {OnServer} onServer
 */
export async function describeControllerMemory(onServer) {
  const script = `setTimeout(() => console.log(fs.readFileSync("/proc/self/status", "utf8")), 500)`;
  const empty = await onServer(`/opt/skep-controller/current/node -e '${script}'`);
  const emptyMegabytes = Number(/^RssAnon:\s+(\d+) kB/m.exec(empty)?.[1]) / 1_024;
  const { resident, anonymous } = await readMemory(onServer, '-o -u skep-controller');
  return `${resident} MB resident, ${anonymous} MB anonymous: ${(anonymous / emptyMegabytes).toFixed(1)} times an empty Node.js`;
}

/**
 * Prints the CPU share of each group of processes over this time, and its memory afterwards.
 * @param {OnServer} onServer
 */
export async function printIdleUsage(onServer, minutes) {
  const groups = Object.entries(PROCESSES);
  const sample = () => Promise.all(groups.map(([, selection]) => cpuSeconds(onServer, selection)));
  const [before, startedAt] = [await sample(), performance.now()];
  await sleep(minutes * 60_000);
  const [after, seconds] = [await sample(), (performance.now() - startedAt) / 1_000];
  for (const [i, [title, selection]] of groups.entries()) {
    const percent = ((100 * (after[i] - before[i])) / seconds).toFixed(2);
    console.log(
      `${title}, idle for ${minutes} min: ${percent}% of a core, ${await describeMemory(onServer, selection)}`,
    );
  }
}
