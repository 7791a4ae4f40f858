import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { ok } from '../../../../src/base/result.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import { createCliHarness } from '../../../cli/support/cli-context.ts';
import { aDesired, anInfrastructure, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, seen, withMember } from '../../../support/planner/worlds.ts';
import { runAdvice } from '../../../support/run-advice.ts';

const ZONES = ['eu-west-3a', 'eu-west-3b', 'eu-west-3c'];
const SUBNETS = ['subnet-0000000a', 'subnet-0000000b', 'subnet-0000000c'];
const specWith = (aws: object) => ({
  provider: 'aws',
  managers: { count: 3 },
  workers: [{ name: 'web', count: 3 }],
  aws: {
    region: 'eu-west-3',
    image: { id: 'ami-12345678' },
    agent: { source: 'https://example.com/agent.tgz', sha256: 'f'.repeat(64) },
    ...aws,
  },
});

/** The steps of the worker's hold. Each zone has a manager and a worker, and the last zone failed an hour ago. */
function adviceFor(spec: ReturnType<typeof specWith>, localData: Machine['localData'] = []) {
  let at = aSituation({ managers: 3, web: 3 }, { spec });
  for (const id of ['demo-managers-0003', 'demo-web-0003']) at = withMember(at, id, { state: 'down' });
  const hash = aDesired({ spec }).pools[0].machineHash;
  const machines = at.machines.map((machine, i): Machine => {
    const instance = { state: 'running', subnet: SUBNETS[i % 3] ?? '' } as const;
    return { ...machine, hash, instance, zone: ZONES[i % 3] ?? '', ...(i % 3 === 2 && { engine: null, localData }) };
  });
  const infrastructure = ok(anInfrastructure(machines, { zones: ZONES }));
  const planAt = (now: number) => planCluster(at.declared, seen(at, { infrastructure, now }), FACTS);
  at = { ...at, record: planAt(START).batch.find((step) => step.kind === 'write-record')?.next ?? at.record };
  return planAt(START + 3_600_000).holds.find(({ reason }) => reason === 'Braked')?.nextSteps ?? [];
}

describe('the hold for a failed zone on AWS', () => {
  it.each([
    ["the pools' zones", {}, { 'spec.managers.zones': ZONES.slice(0, 2), 'spec.workers[0].zones': ZONES.slice(0, 2) }],
    [
      "the nodes' subnets, but not the load balancer's",
      { network: { vpcId: 'vpc-00000001', subnetIds: SUBNETS }, balancer: { follow: true } },
      { 'spec.aws.network.subnetIds': SUBNETS.slice(0, 2), 'spec.aws.balancer.subnetIds': SUBNETS },
    ],
  ])('prints an edit of %s, which outdates no machine', async (_, aws, lists) => {
    const spec = specWith(aws);
    const { dir, run, stderr } = await createCliHarness();
    const file = join(dir, 'clusters/demo.yaml');
    mkdirSync(join(dir, 'clusters'));
    writeFileSync(
      file,
      stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' }, spec }),
    );
    const code = await runAdvice(adviceFor(spec), SKEP.updateLists('demo', lists), (line) =>
      run(...line.replaceAll("'", '').split(' ').slice(1)),
    );
    expect(code, stderr.text()).toBe(0);
    const edited = parse(readFileSync(file, 'utf8')).spec;
    expect(aDesired({ spec: edited }).pools[0].machineHash).toBe(aDesired({ spec }).pools[0].machineHash);
    expect(adviceFor(edited)).toEqual([{ text: 'the nodes recover' }, { text: 'or remove demo-web-0003 manually' }]);
  });

  it('warns before the removal of a node that may have data', () => {
    expect(adviceFor(specWith({}), null).at(-1)?.losesData).toBe(true);
  });
});
