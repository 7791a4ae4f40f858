// plan: time of one plan, and of its forecast, for a cluster of 7 managers and 1,000 workers in the middle of a rollout: every
// other machine is made from an older spec; 50 services, 5,000 tasks.
//
// Usage: npm run bench -- plan [-- PLANS]          default 50 plans and 5 forecasts, after as many to warm up
// BENCH_PROFILE=FOLDER keeps a profile of the plans there.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeForecast } from '../dist/controller/plan/forecast/forecast.js';
import { planCluster } from '../dist/controller/plan/plan-cluster.js';
import { makeStatus } from '../dist/controller/status/status.js';
import { host } from './place.mjs';
import { FACTS, largeCluster, scaledCluster } from './plan-world.mjs';
import { profiled, sumUp } from './profile.mjs';

const plans = Number(process.argv[2] ?? 50);
const { declared, observed, desired, record } = largeCluster();
const plan = planCluster(declared, observed, FACTS);
console.log(host());
console.log(
  `first batch: ${plan.batch.map((step) => step.kind).join(', ') || 'nothing'}; ${plan.holds.length} holds, ${plan.waits.length} waits`,
);
const fold = () =>
  makeStatus({
    before: null,
    declared,
    observed,
    plan,
    forecast: null,
    desired,
    failed: [],
    record,
    nextReconcileAt: null,
    controller: { owner: FACTS.owner, id: 'bench', term: 1 },
  });
/** Each plan gets a new look, because the planner caches facts about a look, and the next plan must not profit from that. */
function freshLook(observed) {
  const { members, services, tasks } = observed.swarm.value;
  const swarm = { ...observed.swarm.value, members: [...members], services: [...services], tasks: [...tasks] };
  return { ...observed, swarm: { ok: true, value: swarm } };
}
report('one plan', plans, () => planCluster(declared, freshLook(observed), FACTS));
for (const waiting of [0, 400]) {
  const world = scaledCluster(waiting);
  const { sizes } = planCluster(world.declared, world.observed, FACTS);
  report(`one plan, workers ${sizes?.web}`, plans, () => planCluster(world.declared, freshLook(world.observed), FACTS));
}
report('one status', plans, fold);
report('the forecast', Math.ceil(plans / 10), () => makeForecast(declared, observed, FACTS));
const profile = await profiled(async () => {
  for (let i = 0; i < plans; i++) planCluster(declared, freshLook(observed), FACTS);
});
console.log(sumUp(profile, plans));
const folder = process.env.BENCH_PROFILE;
if (folder) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'plan.cpuprofile'), JSON.stringify(profile));
}

function report(what, times, run) {
  const took = [];
  for (let i = 0; i < 2 * times; i++) {
    const began = performance.now();
    run();
    if (i >= times) took.push(performance.now() - began);
  }
  took.sort((a, b) => a - b);
  const at = (share) => took[Math.ceil(share * took.length) - 1].toFixed(1);
  console.log(`${what}: median ${at(0.5)} ms, p90 ${at(0.9)} ms, longest ${at(1)} ms`);
}
