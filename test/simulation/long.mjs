// long: searches many schedules for a broken invariant, on all cores, and prints what occurred.
//
// Usage: node test/simulation/long.mjs [--KIND] [--seeds 2000] [--from 1 or today] [--fixed] [--processes N] [--seed N] [--plant NAME,… or all [--record]]
// --general (the default): schedules of machine, API and controller faults on machines that skep creates.
// --hosts: schedules of clusters on servers that people have. They have seeds of their own.
// --cloud: schedules of clusters on machines that a program makes, whose cloud has faults.
// --aws: schedules of clusters in Auto Scaling groups, with an operator at the AWS console, and reads that omit or delay fields.
// --stacks: schedules of clusters with compose stacks, and pools that grow for them.
// --data: schedules of services with data, which move.
// --edits: schedules in which people edit the Compose files of services with data, and an oracle follows the data.
// --rollbacks: schedules of good and bad releases between node failures, with an operator who rolls back, cancels and retries.
// --routine: schedules of the other kinds without their faults, in which no alert may be sent.
// --operator: somebody does what skep says. On servers that people have, and on machines that skep makes.
// --replicas: schedules of time and store faults for replicas that share a lease, instead of whole controllers.
// --copies: schedules of partitions and crashes for three copies that are installed on the managers.
// --fixed runs the seeds in fixed-seeds.json: the first `count`, and each that has ever `failed`.
// --from today starts at a seed that depends on the date.
// --seed N lives through one schedule, shrinks it if it breaks something, and prints its trace.
// --plant searches for a mistake that is planted (plants.mjs), from a seed nobody chose; --record keeps what showed it, for CI.
// Searches what is built in dist/. Exit 1 when an invariant was broken, something was met too rarely, or a plant was not found.
import { fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { load } from './search/load.mjs';

/** A process is replaced at this heap size. Node.js retains the signals that a killed controller waited on, up to 15 MB a schedule. */
const MAX_HEAP_BYTES = 1e9;
/** Seeds are handed out in portions of at most this size, so that all processes end at about the same time. */
const MAX_PORTION = 50;
const FIXED_SEEDS = JSON.parse(readFileSync(new URL('fixed-seeds.json', import.meta.url), 'utf8'));

/** One line for each cluster that the schedule leaves neither Ready nor deleted, with its last hold and the reasons of the others. */
function describeUnready(seed, { trace }) {
  return [...(trace?.end?.statuses ?? [])].flatMap(([name, { status }]) => {
    if (['Ready', 'Deleted'].includes(status.phase)) return [];
    const hold = status.holds.toSorted((a, b) => a.since.localeCompare(b.since)).at(-1);
    const cause = hold ? `${hold.reason}: ${hold.what}, because ${hold.why}` : `no hold: ${status.because}`;
    const others = new Set(status.holds.flatMap(({ reason }) => (reason === hold.reason ? [] : reason)));
    const earlier = others.size > 0 ? ` after ${[...others].join(', ')}` : '';
    return `seed ${seed} leaves ${name} ${status.phase}${earlier}. ${cause}`;
  });
}

/** Runs each portion of seeds that the parent process sends, and replies with its counts. */
async function work() {
  const [{ runSchedule }, { addRan, noCounts }] = await Promise.all(
    ['run-schedule', 'counters'].map((name) => load(room + name)),
  );
  process.on('disconnect', () => process.exit(0));
  process.on('message', async (seeds) => {
    const counts = noCounts();
    const unready = [];
    for (const seed of seeds) {
      try {
        const ran = await runSchedule(seed);
        addRan(counts, ran);
        unready.push(...describeUnready(seed, ran));
      } catch (error) {
        counts.broken.push({ seed, invariant: 'a fault of the program', why: error.stack });
      }
    }
    process.send({ counts, unready, isFull: process.memoryUsage().heapUsed > MAX_HEAP_BYTES });
  });
  process.send({ counts: noCounts(), isFull: false });
}

async function oneOfReplicas(seed) {
  const { runSchedule } = await load(`${room}run-schedule`);
  const ran = await runSchedule(seed);
  console.log(JSON.stringify(ran, null, 2));
  process.exitCode = ran.broken.length > 0 ? 1 : 0;
}

async function one(seed) {
  const { formatTrace } = await import('../../dist/simulation/format-trace.js');
  const [{ runSchedule }, { checkScenario }, { shrink }] = await Promise.all(
    [`${room}run-schedule`, 'run-schedule', 'shrink'].map(load),
  );
  const ran = await runSchedule(seed);
  const [first] = ran.broken;
  const story = first ? await shrink(ran.scenario, first) : ran.scenario;
  const shown = first ? await checkScenario(story) : ran;
  console.log(formatTrace(shown.trace, shown.broken));
  console.log(`\n${first ? 'The shortest story that fails' : 'The story'}:\n${JSON.stringify(story)}`);
  process.exitCode = first ? 1 : 0;
}

async function all(seeds, processes) {
  const { addCounts, noCounts, tellCounts, ...others } = await load(`${room}counters`);
  const { shortfalls } = 'shortfalls' in others ? others : await load(`${room}coverage`);
  const sum = noCounts();
  const began = performance.now();
  const waiting = [...seeds];
  let hasCrashed = false;

  const nextPortion = () => waiting.splice(0, Math.min(MAX_PORTION, Math.ceil(waiting.length / processes / 4)));

  /** Resolves to false if the process could not even start. */
  function runProcess() {
    const child = fork(fileURLToPath(import.meta.url), ['--work', `--${kind}`]);
    let portion = nextPortion();
    let hasStarted = false;
    child.on('message', ({ counts, unready = [], isFull }) => {
      for (const line of unready) console.log(line);
      // Printed at once, so that a failure can be examined while the search continues.
      for (const { seed, invariant, why } of counts.broken) console.log(`seed ${seed} broke ${invariant}: ${why}`);
      addCounts(sum, counts);
      process.stderr.write(`\r${sum.schedules} of ${seeds.length}, ${sum.broken.length} broken `);
      if (hasStarted) portion = isFull ? [] : nextPortion();
      hasStarted = true;
      if (portion.length > 0) child.send(portion);
      else child.disconnect();
    });
    return new Promise((resolve) =>
      child.on('exit', (code) => {
        if (code !== 0)
          console.log(`✗ a process crashed ${hasStarted ? `on one of the seeds ${portion}` : 'at its start'}`);
        hasCrashed ||= code !== 0;
        resolve(hasStarted);
      }),
    );
  }

  /** Returns whether it ran any seed. */
  async function runLane() {
    let hasWorked = false;
    while (waiting.length > 0 && (await runProcess())) hasWorked = true;
    return hasWorked;
  }
  const lanes = await Promise.all(Array.from({ length: processes }, runLane));
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  const which = values.fixed ? `${seeds.length} fixed seeds` : `Seeds ${seeds[0]} to ${seeds.at(-1)}`;
  console.log(
    `\n${which}, ${seconds} s in ${lanes.filter(Boolean).length} processes on ${availableParallelism()} × ${cpus()[0]?.model}.`,
  );
  console.log(tellCounts(sum));
  process.exitCode = sum.broken.length + shortfalls(sum).length > 0 || hasCrashed ? 1 : 0;
}

function selectedSeeds() {
  const range = (from, length) => Array.from({ length }, (_, index) => from + index);
  if (values.fixed) return [...new Set([...FIXED_SEEDS[kind].failed, ...range(1, FIXED_SEEDS[kind].count)])];
  // Each day has its own 100,000 seeds, all below 2 ** 31 until 2058.
  const today = (Math.floor(Date.now() / 86_400_000) - 11_000) * 100_000;
  return range(values.from === 'today' ? today : Number(values.from ?? 1), Number(values.seeds));
}

async function plants() {
  const { searchPlants } = await import('./plant-search.mjs');
  const { plant, processes, record, seeds } = values;
  const from = Number(values.from ?? randomInt(2 ** 40));
  const areFound = await searchPlants(plant, { from, seeds: Number(seeds), processes: Number(processes), record });
  process.exitCode = areFound ? 0 : 1;
}

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '2000' },
    from: { type: 'string' },
    processes: { type: 'string', default: String(availableParallelism()) },
    plant: { type: 'string' },
    ...Object.fromEntries(Object.keys(FIXED_SEEDS).map((name) => [name, { type: 'boolean' }])),
    fixed: { type: 'boolean' },
    record: { type: 'boolean', default: false },
    seed: { type: 'string' },
    work: { type: 'boolean' },
  },
});
const kind = Object.keys(FIXED_SEEDS).find((name) => values[name]) ?? 'general';
const room = kind === 'general' ? '' : `${kind}/`;
if (values.work) await work();
else if (values.seed) await (values.replicas || values.copies ? oneOfReplicas : one)(Number(values.seed));
else if (values.plant) await plants();
else await all(selectedSeeds(), Number(values.processes));
