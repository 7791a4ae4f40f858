import { describe, expect, it } from 'vitest';
import { controllerRoles } from '../../../src/install/copy/controller-roles.ts';
import type { ControllerRun } from '../../../src/install/copy/copy-options.ts';
import type { Peer } from '../../../src/install/copy/peer-watch.ts';
import type { CopyReport } from '../../../src/model/installed/copy-report.ts';
import { drawTree } from '../../../src/report/branch.ts';
import { clusterBranch } from '../../../src/report/cluster-branch.ts';
import { noPaint } from '../../../src/report/paint.ts';
import { NOW } from '../../cli/support/cli-context.ts';
import { aStatus } from '../../cli/support/status-builder.ts';

type Reports = Readonly<Record<string, CopyReport['role'] | null>>;

const linesOf = (status: Parameters<typeof aStatus>[1]) =>
  drawTree([clusterBranch(aStatus('prod', status), NOW)], 200, noPaint);

describe('the status of an installed cluster', () => {
  it.each<[ReturnType<ControllerRun['mode']>, Reports, string]>([
    ['manage', { m2: 'standby', m3: 'starting' }, 'leader: m1; standby: m2, m3'],
    ['manage', { m2: 'leader', m3: null }, 'leader: m1; standby: m2; unavailable: m3'],
    ['recover', { m2: 'excluded' }, 'leader: m1; no standby; unavailable: m2'],
    ['manage', { unregistered: null }, 'leader: m1; no standby'],
    ['observe', { m2: null, m3: null }, 'no leader; observer: m1; no standby; unavailable: m2, m3'],
  ])("shows the controllers' roles (%s, %j)", (mode, reports, line) => {
    const peers = Object.entries(reports).map(
      ([machine, role]) => ({ machine, report: role && { role, problem: null } }) as Peer,
    );
    const controllers = controllerRoles(
      { mode: () => mode, peers: () => peers, copies: () => ['m1', 'm2', 'm3'] },
      'm1',
    );
    expect(linesOf({ controllers })).toContain(`├─ controllers  ${line}`);
  });

  it('does not list a copy as a standby while it reports that it cannot lead', () => {
    const peer = { machine: 'm2', report: { role: 'standby', problem: 'it lacks the current files' } } as Peer;
    const controllers = controllerRoles(
      { mode: () => 'manage', peers: () => [peer], copies: () => ['m1', 'm2'] },
      'm1',
    );
    expect(controllers).toContainEqual({ node: 'm2', role: 'unavailable' });
  });

  it('is the only kind of status with that line', () => {
    expect(linesOf({}).join()).not.toContain('controllers');
  });
});
