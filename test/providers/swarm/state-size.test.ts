import { describe, expect, it } from 'vitest';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ApiNode } from '../../../src/providers/swarm/api.ts';
import { stateSizeOf } from '../../../src/providers/swarm/state-size.ts';
import { signal } from '../../conformance/subject.ts';
import { aHostEngine } from '../local/host-engine.ts';

const node = (version: string): ApiNode => ({
  ...{ ID: version, Version: { Index: 1 }, Description: { Engine: { EngineVersion: version } } },
  ...{
    Spec: { Role: 'manager', Availability: 'active', Labels: { 'skep.pool': 'managers' } },
    Status: { State: 'ready' },
  },
  ManagerStatus: { Addr: '10.0.0.1:2377' },
});
const { ManagerStatus: _, ...worker } = node('29.4.3');
const joining: ApiNode = { ...worker, Spec: { Role: 'worker', Availability: 'pause' } };

describe('the size of the Raft state that a new manager receives', () => {
  const sizeOf = (
    nodes: readonly ApiNode[],
    configs: () => unknown = () => [{ Spec: { Data: 'x'.repeat(600_000) } }],
  ) =>
    stateSizeOf(
      aHostEngine({ 'GET /configs': configs, 'GET /secrets': () => [{}, {}] }).engine,
      { nodes, services: [{ name: 'x'.repeat(1_000) }], tasks: [] },
      signal,
    );

  it('counts configs, secrets and services', async () => {
    const size = (await sizeOf([node('29.4.3'), joining])) ?? 0;
    expect(Math.round(size / 1_000)).toBe(609);
  });

  it('is not queried while no manager is joining, or if it is irrelevant', async () => {
    const asked = () => {
      throw new Error('asked');
    };
    expect(await sizeOf([node('29.4.3')], asked)).toBeUndefined();
    expect(await sizeOf([node('29.7.2'), joining], asked)).toBeUndefined();
  });

  it('is assumed to be large if the swarm cannot report it', async () => {
    const busy = () => {
      throw new EngineError(500, 'context deadline exceeded');
    };
    expect(await sizeOf([node('29.4.3'), joining], busy)).toBe(4 << 20);
  });
});
