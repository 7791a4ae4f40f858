// long: searches for a broken invariant in many schedules, on all cores, and prints what was met.
//
// Usage: node test/simulation/long.mjs [--hosts | --cloud | --aws | --operator | --stacks | --data | --rollbacks | --edits | --routine | --replicas | --copies] [--seeds 2000] [--from 1] [--processes N] [--seed N] [--plant NAME,… or all [--record]]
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
// --seed N lives through one schedule, shrinks it if it breaks something, and prints its trace.
// --plant searches for a mistake that is planted (plants.mjs), from a seed nobody chose; --record keeps what showed it, for CI.
// Searches what is built in dist/. Exit 1 when an invariant was broken, something was met too rarely, or a plant was not found.
import { fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { availableParallelism, cpus } from 'node:os';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { load } from './search/load.mjs';

/** Seeds that one process lives through: what a killed controller waited for is kept until its process ends, 0.1 MB a schedule. */
const PORTION = 2_000;

async function work(from, to) {
  const [{ runSchedule }, { addRan, noCounts }] = await Promise.all(
    ['run-schedule', 'counters'].map((name) => load(room + name)),
  );
  let counts = noCounts();
  for (let seed = from; seed < to; seed += 1) {
    try {
      addRan(counts, await runSchedule(seed));
    } catch (error) {
      counts.broken.push({ seed, invariant: 'a fault of the program', why: error.stack });
    }
    if ((seed - from) % 50 === 49) {
      process.send(counts);
      counts = noCounts();
    }
  }
  process.send(counts, () => process.exit(0));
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

async function all(from, seeds, processes) {
  const { addCounts, noCounts, tellCounts, ...others } = await load(`${room}counters`);
  const { shortfalls } = 'shortfalls' in others ? others : await load(`${room}coverage`);
  const sum = noCounts();
  const began = performance.now();
  let next = from;
  const end = from + seeds;
  const runPortion = (first, last) => {
    const child = fork(fileURLToPath(import.meta.url), [
      '--work',
      `${first},${last}`,
      ...(values.replicas ? ['--replicas'] : []),
      ...(values.copies ? ['--copies'] : []),
      ...(values.hosts ? ['--hosts'] : []),
      ...(values.stacks ? ['--stacks'] : []),
      ...(values.data ? ['--data'] : []),
      ...(values.edits ? ['--edits'] : []),
      ...(values.rollbacks ? ['--rollbacks'] : []),
      ...(values.routine ? ['--routine'] : []),
      ...(values.cloud ? ['--cloud'] : []),
      ...(values.aws ? ['--aws'] : []),
      ...(values.operator ? ['--operator'] : []),
    ]);
    child.on('message', (counts) => {
      // At once: a long run need not end for somebody to go after the first of them.
      for (const { seed, invariant, why } of counts.broken) console.log(`seed ${seed} broke ${invariant}: ${why}`);
      addCounts(sum, counts);
      process.stderr.write(`\r${sum.schedules} of ${seeds}, ${sum.broken.length} broken `);
    });
    return new Promise((resolve) => child.on('exit', resolve));
  };
  const codes = [];
  async function runPortions() {
    while (next < end) {
      const first = next;
      next = Math.min(first + PORTION, end);
      codes.push(await runPortion(first, next));
    }
  }
  await Promise.all(Array.from({ length: processes }, runPortions));
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  console.log(
    `\nSeeds ${from} to ${from + seeds - 1}, ${seconds} s in ${processes} processes on ${availableParallelism()} × ${cpus()[0]?.model}.`,
  );
  console.log(tellCounts(sum));
  process.exitCode = sum.broken.length + shortfalls(sum).length > 0 || codes.some((code) => code !== 0) ? 1 : 0;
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
    hosts: { type: 'boolean', default: false },
    stacks: { type: 'boolean', default: false },
    data: { type: 'boolean', default: false },
    edits: { type: 'boolean', default: false },
    rollbacks: { type: 'boolean', default: false },
    routine: { type: 'boolean', default: false },
    cloud: { type: 'boolean', default: false },
    aws: { type: 'boolean', default: false },
    operator: { type: 'boolean', default: false },
    replicas: { type: 'boolean', default: false },
    copies: { type: 'boolean', default: false },
    record: { type: 'boolean', default: false },
    seed: { type: 'string' },
    work: { type: 'string' },
  },
});
const room =
  ['replicas', 'copies', 'hosts', 'cloud', 'aws', 'operator', 'stacks', 'data', 'edits', 'rollbacks', 'routine']
    .find((name) => values[name])
    ?.concat('/') ?? '';
if (values.work) await work(...values.work.split(',').map(Number));
else if (values.seed) await (values.replicas || values.copies ? oneOfReplicas : one)(Number(values.seed));
else if (values.plant) await plants();
else await all(Number(values.from ?? 1), Number(values.seeds), Number(values.processes));
