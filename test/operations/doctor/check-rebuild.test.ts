import { expect, it } from 'vitest';
import { checkRebuild } from '../../../src/operations/doctor/swarm/check-rebuild.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import { RUNS_ON, specOf } from '../../cli/support/fake-managers.ts';
import { aService } from '../../support/planner/builders.ts';

it("does not call the services of another repository's stack undeclared", () => {
  const running = {
    state: 'Healthy',
    because: '',
    running: 1,
    declared: 1,
    commit: null,
    since: '2027-01-01T00:00:00Z',
  } as const;
  const stacks = [
    { ...running, name: 'blog', hash: 'files', release: { releasedBy: 'bea' } },
    { ...running, name: 'removed', hash: null },
  ];
  const services = stacks.map(({ name }) =>
    aService(`${name}_web`, { digests: ['sha256:1'], labels: { 'com.docker.stack.namespace': name } }),
  );
  const spec = checkSpec('prod.yaml', specOf('prod', RUNS_ON), 'prod');
  const findings = checkRebuild(spec, services, { stacks }, { external: [], untracked: [], unread: [] });
  expect(findings.map(({ saw }) => saw)).toEqual([
    expect.stringMatching(/of released stacks: blog$/),
    expect.stringMatching(/no stack in spec.stacks declares: removed_web$/),
    expect.stringContaining('no entry for blog.'),
  ]);
});
