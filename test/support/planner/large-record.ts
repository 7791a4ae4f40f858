import { withinBudget } from '../../../src/controller/plan/backups/record-budget.ts';
import type { ServiceBackupRecord } from '../../../src/model/data/backups.ts';
import { sha256 } from '../../../src/model/hash.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { aRecord, START } from './builders.ts';

const DAY = 86_400_000;
const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** A database with 60 snapshots and 100 tables. Hashes stand for all that does not compress. */
function anEntry(name: string, node: string): ServiceBackupRecord {
  const noise = (seed: string, digits: number): number => Number.parseInt(sha256(name + seed).slice(0, digits), 16);
  const kept = range(60).map((i) => ({ id: sha256(`${name} ${i}`), at: START - i * DAY + noise(`at ${i}`, 5) }));
  const tables = range(100).map((i) => [`app.public.table_${sha256(name + i).slice(0, 6)}`, noise(`rows ${i}`, 4)]);
  const at = START + noise('at', 5);
  return {
    ...{ since: at, swarm: sha256('swarm').slice(0, 25), repository: sha256('to').slice(0, 12), triedAt: at },
    ...{ scheduledAt: at, tookMs: noise('took', 4), kept, provedId: sha256(`${name} 7`) },
    good: { id: sha256(`${name} 0`), at, bytes: noise('bytes', 7), way: 'postgres', node },
    proof: { at, of: 'rows', count: noise('count', 6), tables: Object.fromEntries(tables) },
  };
}

/** The record of a cluster with one stack for each backed-up database, and an application next to it. */
export function aLargeRecord(services: number, more: Partial<ClusterRecord> = {}): ClusterRecord {
  const stacks = range(services).map((i) => `customer-${sha256(`${i}`).slice(0, 6)}`);
  const deploymentOf = (stack: string) => {
    const names = [`${stack}_db`, `${stack}_app`];
    const verified = (name: string) => ({
      of: sha256(name.slice(-2)).slice(0, 16),
      digest: `sha256:${sha256(name.slice(-2))}`,
      networks: sha256(`${stack} networks`).slice(0, 16),
    });
    return {
      ...{ hash: sha256(stack), at: START, commit: sha256(`${stack} commit`).slice(0, 40), isClean: true },
      services: Object.fromEntries(names.map((name) => [name, sha256(name)])),
      verified: Object.fromEntries(names.map((name) => [name, verified(name)])),
    };
  };
  const entries = stacks.map((stack, i) => [`${stack}_db`, withinBudget(anEntry(stack, `w${i % 7}`), services)]);
  const copyOf = (stack: string, i: number) => ({
    ...{ disk: i % 7, users: [`${stack}_db`], stack, image: 'postgres:17', isPinned: true, backup: 'postgres' },
    database: { product: 'PostgreSQL', major: [17], libc: 'glibc', path: '.' },
  });
  return aRecord({
    data: {
      disks: range(7).map((i) => ({ node: `w${i}`, nodeId: sha256(`node ${i}`).slice(0, 25) })),
      volumes: Object.fromEntries(stacks.map((stack, i) => [`${stack}_data`, [copyOf(stack, i)]])),
    } as NonNullable<ClusterRecord['data']>,
    deployments: Object.fromEntries(stacks.map((stack) => [stack, deploymentOf(stack)])),
    backups: { services: Object.fromEntries(entries) },
    ...more,
  });
}
