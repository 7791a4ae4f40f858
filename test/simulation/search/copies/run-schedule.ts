import type { EventSink } from '../../../../src/base/events.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';
import type { Checker } from './checker.ts';
import type { Manager } from './manager.ts';
import { type CopiesScenario, drawScenario } from './scenario.ts';
import { createSite, type Site } from './site.ts';

/** Covers an election, the wait after a long outage, and the expiry of a lease. */
const CALM_MS = 100_000;
const OUTAGE_MS = 200_000;

export interface Ran {
  readonly scenario: CopiesScenario;
  readonly broken: readonly Violation[];
  readonly counts: Checker['counts'];
}

export const runSchedule = (seed: number): Promise<Ran> => checkScenario(drawScenario(seed));

/**
 * Runs three installed copies through partitions, crashes and a recovery. The election, the transfer of files, the
 * routing of requests and the guards are the code that ships. Raft, SSH, the disks and the controller are models.
 */
export async function checkScenario(scenario: CopiesScenario, sink?: EventSink): Promise<Ran> {
  const site = createSite(scenario.seed, { guard: scenario.recovery?.guard ?? 'keys', ...(sink && { sink }) });
  const { clock, checker } = site;
  await site.run(3_000);
  void site.push(site.managerOf('m1'));
  for (const { at, on, what } of scenario.events) {
    await site.run(at - clock.monotonic());
    site.inject(on === 'leader' ? site.leader() : site.managerOf(on), what);
  }
  await site.run(scenario.quietAt - clock.monotonic() + CALM_MS);
  await expectOneLeader(site);
  if (scenario.recovery) await loseTwoManagers(site, site.managers[scenario.recovery.survivor] as Manager);
  site.close();
  return { scenario, broken: checker.broken, counts: checker.counts };
}

async function expectOneLeader({ managers, reportOf, checker, leader }: Site): Promise<void> {
  const roles = (await Promise.all(managers.map(reportOf))).map((report) => report?.role);
  if (roles.filter((role) => role === 'leader').length !== 1 || roles.includes('observer'))
    checker.breaks('C6', `the roles are ${roles.join(', ')}`);
  const current = leader().server.raft.state?.files?.sequence;
  if (checker.last().files !== current) checker.breaks('C6', `files ${checker.last().files} are used, not ${current}`);
}

/** The lost managers return together while the survivor's copy is stopped, which is the worst time. */
async function loseTwoManagers(site: Site, survivor: Manager): Promise<void> {
  const lost = site.managers.filter((manager) => manager !== survivor);
  for (const manager of lost) site.inject(manager, { kind: 'power', ms: OUTAGE_MS });
  await site.run(50_000);
  const removes = lost.map(({ server }) => server.name as MachineId);
  const names = { survivor: survivor.server.name as MachineId, swarmId: 'old' as SwarmId, removes };
  void site.submit(survivor, OUTAGE_MS, { kind: 'recover', recovery: { how: 'survivor', ...names } });
  await site.run(OUTAGE_MS - 60_000);
  if (site.checker.counts.recoveries === 0) site.checker.breaks('C6', 'the swarm was not recovered');
  site.inject(survivor, { kind: 'exit', ms: CALM_MS });
  await site.run(5_000);
  const { steps } = site.checker.counts;
  await site.run(CALM_MS - 10_000);
  if (site.checker.counts.steps > steps) site.checker.breaks('C1', `the lost ${site.checker.last().by} acts`);
  await site.run(20_000);
  await expectOneLeader(site);
}
