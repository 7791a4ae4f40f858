import { expect, it } from 'vitest';
import { describeRouteChanges } from '../../../src/cli/deploy/describe-routes.ts';
import type { DeployPlan } from '../../../src/operations/deploy/deploy-plan.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import { RUNS_ON, specOf } from '../support/fake-managers.ts';

function specWith(...names: readonly string[]) {
  const stacks = names.map((name) => ({
    name,
    compose: [`stacks/${name}.yaml`],
    routes: [{ host: `${name}.test`, service: 'web', port: 80 }],
  }));
  const settings = `${RUNS_ON}  https: {acme: {email: ops@shop.test}}\n  stacks: ${JSON.stringify(stacks)}\n`;
  return checkSpec('prod.yaml', specOf('prod', settings), 'prod');
}

it("the plan announces the proxy's restart for a route that the local spec already has", () => {
  const spec = specWith('shop', 'blog');
  const controller = { git: null, located: { document: { spec: specWith('shop') } } };
  const plan = {
    request: {},
    stack: {},
    loaded: {},
    status: null,
    spec,
    current: spec,
    controller,
  } as unknown as DeployPlan;
  expect(describeRouteChanges(plan)).toEqual([
    expect.stringMatching(/^\+ route blog\.test/),
    expect.stringMatching(/^The proxy skep-edge restarts/),
  ]);
});
