import { describe, expect, it } from 'vitest';
import { formatUtcTime } from '../../../src/model/iso-time.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { OBSERVATION_ONLY_REASON } from '../../../src/model/step.ts';
import { drawTree } from '../../../src/report/branch.ts';
import { fleetTree } from '../../../src/report/fleet-tree.ts';
import { createPaint, noPaint } from '../../../src/report/paint.ts';
import type { Fleet } from '../../../src/report/status-files.ts';
import { columnsOf } from '../../../src/report/wrap.ts';
import { NOW } from '../support/cli-context.ts';
import { aController, aNode, aStatus } from '../support/status-builder.ts';

const notReady = (reason: string, message: string) =>
  ({ type: 'Ready', status: 'False', reason, message, lastTransitionTime: '2026-11-21T14:00:00.000Z' }) as const;

const fleetOf = (clusters: readonly StatusFile[]): Fleet => ({
  clusters,
  source: null,
  controller: aController(),
  unreadable: [],
});

const draw = (fleet: Fleet, width: number, all = false) =>
  drawTree(fleetTree(fleet, { now: NOW, all }), width, noPaint).join('\n');

const troubled = () =>
  aStatus('edge', {
    phase: 'Held',
    because: 'held: remove edge-web-a1a1, because it holds local data; released by: an edit; next check at noon.',
    conditions: [notReady('LocalDataHeld', 'held')],
    holds: [
      {
        reason: 'LocalDataHeld',
        what: 'remove edge-web-a1a1',
        why: 'volume pg of service db lives there',
        since: new Date(NOW - 200_000).toISOString(),
        release: 'set localData: Discard on pool web, or scale it up again',
      },
    ],
    nodes: [
      aNode('edge-managers-m1m1', { pool: 'managers', role: 'manager', state: 'leader' }),
      aNode('edge-web-b2b2', { state: 'down', message: 'its engine does not answer' }),
      aNode('edge-web-c3c3', { state: 'joining' }),
      aNode('edge-web-d4d4'),
      aNode('edge-web-a1a1'),
    ],
    pools: [
      { name: 'managers', role: 'manager', declared: 1, machines: 1, ready: 1, outdated: 0 },
      { name: 'web', role: 'worker', declared: 3, machines: 4, ready: 2, outdated: 0 },
    ],
  });

describe('the status tree', () => {
  it('shows the next steps, without bookkeeping steps', () => {
    const note = { kind: 'write-record', what: 'update the cluster record', why: OBSERVATION_ONLY_REASON };
    const made = { kind: 'grow-pool', what: 'make 1 machine in web: a', why: 'web: 2 declared, 1 present' };
    const planned = (...nextBatch: { kind: string; what: string; why: string }[]) =>
      draw(fleetOf([aStatus('a', { phase: 'Updating', plan: { digest: 'd', nextBatch, road: [] } })]), 80);
    expect(planned(note, made)).toContain('make 1 machine');
    expect(planned(note, made)).not.toContain('update the cluster record');
    expect(planned(note)).not.toContain('next');
  });

  it('expands a ready cluster that has a notice, and shows the remediation', () => {
    const notices = [{ kind: 'DiskLow', what: 'little is left', cure: 'make room' }] as const;
    const text = draw(fleetOf([aStatus('a', { notices: [...notices] }), aStatus('b')]), 80);
    expect(text).toContain('! little is left\n');
    expect(text).toContain('fix: make room');
    expect(text).not.toContain('b-web-a1a1');
  });

  it('shows the last and next actions for a healthy cluster', () => {
    const at = (ms: number) => new Date(NOW + ms).toISOString();
    const cared = {
      done: [{ at: at(-7_200_000), what: 'restarted m2', why: 'its kernel waits for a restart', others: 2 }],
      upcoming: [
        { kind: 'Backup', at: at(3_600_000) },
        { kind: 'WindowOpens', at: at(90_000_000) },
      ] satisfies StatusFile['status']['upcoming'],
    };
    expect(
      draw(fleetOf([aStatus('shop', cared)]), 120)
        .split('\n')
        .slice(-2),
    ).toEqual([
      '├─ last: restarted m2, and 2 more earlier (its kernel waits for a restart), 2h ago',
      '└─ next: backups in 1h; maintenance window opens in 1d1h',
    ]);
    expect(draw(fleetOf([aStatus('shop', { ...cared, phase: 'Degraded' })]), 120)).not.toContain('last:');
  });

  it('puts problems first and collapses similar nodes, at 80 columns', () => {
    expect(
      draw(fleetOf([aStatus('demo', { provider: 'simulated', simulated: true }), troubled()]), 80),
    ).toMatchInlineSnapshot(`
      "✗ edge  Held, node down  3 of 4 nodes ready  local
      ├─ ! held: remove edge-web-a1a1  LocalDataHeld, for 3m20s
      │  ├─ why: volume pg of service db lives there
      │  ├─ to resolve: set localData: Discard on pool web, or scale it up again
      │  └─ see docs/holds.md#localdataheld
      ├─ web  2 of 3 ready, 4 machines
      │  ├─ ✗ 1 node down: edge-web-b2b2
      │  │  └─ its engine does not answer
      │  ├─ ◐ ▰▰▱▱ 1 node joining: edge-web-c3c3
      │  └─ ✓ 2 nodes ready: edge-web-d4d4, edge-web-a1a1
      └─ managers  1 of 1 ready, quorum 1, fault tolerance 0
         └─ ✓ 1 node ready: edge-managers-m1m1 (Raft leader)
      ✓ demo  Ready  3 of 3 nodes ready  (simulated)"
    `);
  });

  it('shows the cost of a cluster, if known', () => {
    const cost = { perMonth: 38.675, currency: 'EUR' };
    expect(draw(fleetOf([aStatus('prod', { provider: 'cloud', cost })]), 80, true)).toMatch(
      /cloud {2}38\.\d\d EUR a month/,
    );
    expect(draw(fleetOf([aStatus('prod', { provider: 'cloud' })]), 80, true)).not.toContain('a month');
  });

  it('uses the full width at 200 columns', () => {
    expect(draw(fleetOf([troubled()]), 200)).toMatchInlineSnapshot(`
      "✗ edge  Held, node down  3 of 4 nodes ready  local
      ├─ ! held: remove edge-web-a1a1  LocalDataHeld, for 3m20s
      │  ├─ why: volume pg of service db lives there
      │  ├─ to resolve: set localData: Discard on pool web, or scale it up again
      │  └─ see docs/holds.md#localdataheld
      ├─ web  2 of 3 ready, 4 machines
      │  ├─ ✗ 1 node down: edge-web-b2b2
      │  │  └─ its engine does not answer
      │  ├─ ◐ ▰▰▱▱ 1 node joining: edge-web-c3c3
      │  └─ ✓ 2 nodes ready: edge-web-d4d4, edge-web-a1a1
      └─ managers  1 of 1 ready, quorum 1, fault tolerance 0
         └─ ✓ 1 node ready: edge-managers-m1m1 (Raft leader)"
    `);
  });

  it('never exceeds the width, and has the same text with and without color', () => {
    for (const width of [40, 80, 200]) {
      const branches = fleetTree(fleetOf([troubled(), aStatus()]), { now: NOW, all: true });
      const lines = drawTree(branches, width, noPaint);
      for (const line of lines) expect(columnsOf(line)).toBeLessThanOrEqual(width);
      // biome-ignore lint/suspicious/noControlCharactersInRegex: colour codes are what is taken out
      const bare = drawTree(branches, width, createPaint(true)).map((line) => line.replace(/\x1b\[\d+m/g, ''));
      expect(bare).toEqual(lines);
    }
  });

  it('collapses many ready clusters into one line, with simulated ones listed separately', () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const real = names.map((name) => aStatus(name));
    const simulated = names.map((name) => aStatus(`sim-${name}`, { provider: 'simulated', simulated: true }));
    expect(draw(fleetOf([...real, ...simulated]), 80)).toMatchInlineSnapshot(`
      "✓ 6 clusters ready: a, b, c, d, e, f
      ✓ 6 clusters ready (simulated): sim-a, sim-b, sim-c, sim-d, sim-e, sim-f"
    `);
  });

  it('shows progress for a node in transition', () => {
    const file = aStatus('demo', {
      phase: 'Creating',
      because: 'join demo-web-a1a1 as a worker.',
      nodes: [aNode('demo-web-a1a1', { state: 'booting' }), aNode('demo-web-b2b2', { state: 'booting' })],
      pools: [{ name: 'web', role: 'worker', declared: 2, machines: 2, ready: 0, outdated: 0 }],
      managers: null,
    });
    expect(draw(fleetOf([file]), 80)).toMatchInlineSnapshot(`
      "◐ demo  Creating  0 of 2 nodes ready  local
      ├─ join demo-web-a1a1 as a worker.
      └─ web  0 of 2 ready
         └─ ◐ ▰▱▱▱ 2 nodes booting: demo-web-a1a1, demo-web-b2b2"
    `);
  });

  it('shows no progress for a node that an operator drained', () => {
    const nodes = [aNode('a', { state: 'drained', aside: true }), aNode('b', { state: 'drained' })];
    const drawn = draw(fleetOf([aStatus('demo', { phase: 'Updating', nodes })]), 80);
    expect(drawn).toContain('‖ 1 node drained: a');
    expect(drawn).toContain('◐ ▰▰▱▱ 1 node drained: b');
  });

  it('reports a stopped controller, invalid files and held deletions', () => {
    const fleet: Fleet = {
      clusters: [],
      unreadable: ['x.json: no JSON'],
      controller: aController({ beatAt: new Date(NOW - 120_000).toISOString() }),
      source: {
        apiVersion: 'skep/v1alpha1',
        kind: 'SourceStatus',
        directory: '/specs',
        commit: null,
        complete: false,
        vanished: false,
        documents: 1,
        complaints: ['a.yaml:3:5: unknown key "cuont"'],
        conflicts: [{ name: 'twin', places: ['a.yaml:1', 'b.yaml:1'] }],
        heldDeletions: [{ name: 'old', why: 'nobody confirmed', release: 'skep confirm old' }],
      },
    };
    expect(draw(fleet, 80)).toMatchInlineSnapshot(`
      "! no controller is running  last seen 2m ago; start one: skep run
      ✗ a.yaml:3:5: unknown key "cuont"
      ✗ two cluster specs are called twin: a.yaml:1, b.yaml:1  neither is applied
      ! deletion of old is held  nobody confirmed
      └─ to resolve: skep confirm old
      ? x.json: no JSON"
    `);
  });

  it('reports a validation error once', () => {
    const complaints = ['a.yaml:3:5: unknown key "cuont"'];
    const why = `its file has errors (1), first at ${complaints[0]}`;
    const hold = { reason: 'SpecInvalid', what: 'apply it', why, release: 'correct it', since: '' } as const;
    const source = { directory: '/specs', commit: null, complete: true, vanished: false, documents: 1, conflicts: [] };
    const fleet: Fleet = {
      ...fleetOf([
        aStatus('a', {
          phase: 'Held',
          because: why,
          conditions: [notReady('SpecInvalid', why)],
          holds: [hold],
          complaints,
        }),
      ]),
      source: { apiVersion: 'skep/v1alpha1', kind: 'SourceStatus', ...source, complaints, heldDeletions: [] },
    };
    expect(draw(fleet, 200).match(/cuont/g)).toHaveLength(1);
  });

  it('shows when unobservable nodes were last seen', () => {
    const staleSince = new Date(NOW - 120_000).toISOString();
    expect(draw(fleetOf([aStatus('a', { phase: 'Degraded', staleSince })]), 200)).toContain(
      formatUtcTime(NOW - 120_000),
    );
  });

  it('lists a cluster with a pending deletion before any other problem', () => {
    const message = 'this cluster will be deleted at 10:03:20 UTC unless its spec file is restored';
    const at = new Date(NOW).toISOString();
    const missing = {
      type: 'Ready',
      status: 'False',
      reason: 'DocumentMissing',
      message,
      lastTransitionTime: at,
    } as const;
    const going = aStatus('demo', { phase: 'Deleting', because: message, conditions: [missing] });
    const source = { directory: '/specs', commit: null, complete: true, vanished: false, documents: 1, conflicts: [] };
    const fleet: Fleet = {
      ...fleetOf([troubled(), going]),
      source: {
        apiVersion: 'skep/v1alpha1',
        kind: 'SourceStatus',
        ...source,
        complaints: ['a.yaml:3:5: x'],
        heldDeletions: [],
      },
    };
    const text = draw(fleet, 80);
    expect(text).toMatch(/^◐ demo {2}Deleting.*\n├─ this cluster will be deleted at 10:03:20 UTC/);
    expect(text).toContain('✗ a.yaml:3:5: x');
    expect(text.match(/demo {2}Deleting/g)).toHaveLength(1);
  });

  it('escapes terminal control sequences in external text', () => {
    const file = aStatus('demo', { because: '\u001b[2J\u001b]0;owned\u0007 done\u202e' });
    const text = draw(fleetOf([file]), 200, true);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what must not be there
    expect(text.replaceAll('\n', '')).not.toMatch(/[\u0000-\u001f\u007f-\u009f\u202e]/);
    expect(text).toContain('\\x1b[2J\\x1b]0;owned\\x07 done\\u202e');
  });
});
