import { z } from 'zod';
import { fail, ok, type Result } from '../base/result.ts';
import { type ClusterSpec, clusterSpecSchema } from './cluster-spec/schema.ts';
import { backupsRecordSchema } from './data/backups.ts';
import { dataDisksSchema } from './data/data-disks.ts';
import { versionChangesSchema } from './data/version-change.ts';
import { volumeLocationsSchema } from './data/volume-locations.ts';
import { specHashOf } from './desired.ts';
import { type ClusterName, MANAGERS, type MachineId, type NodeId, type SwarmId } from './ids.ts';
import { jobRecordSchema } from './jobs/job.ts';
import { poolSizeSchema } from './policy/pool-size.ts';
import type { Problem } from './problem.ts';
import { type ClusterRecord, intentSchema } from './record.ts';

const FORMAT = 1;

const duration = z.exactOptional(z.object({ ms: z.number(), count: z.int() }));

const branded = <Name extends string>() => z.string().transform((text) => text as Name);

/** The record's format and writer version. Parsed first, so that the error for an unsupported format can name them. */
const recordHeaderSchema = z.object({ format: z.number(), writer: z.string() });

const verifiedSchema = z.record(
  z.string(),
  z.object({ of: z.string(), digest: z.exactOptional(z.string()), networks: z.exactOptional(z.string()) }),
);

/** Fields that were added later are optional here. `readRecord` fills them in for older records. */
const recordSchema = z.object({
  format: z.literal(FORMAT),
  cluster: branded<ClusterName>(),
  owner: z.string(),
  term: z.int(),
  writer: z.string(),
  keeper: z.exactOptional(z.object({ place: z.string(), controller: z.string() })),
  revision: z.int().positive(),
  spec: clusterSpecSchema,
  specHash: z.string(),
  generation: z.int(),
  source: z.object({ path: z.string(), line: z.int(), commit: z.string().nullable() }),
  founder: branded<MachineId>().nullable(),
  swarmId: branded<SwarmId>().nullable(),
  givenUp: z.exactOptional(z.array(z.string())),
  recoveredAt: z.exactOptional(z.number()),
  recoveries: z.exactOptional(z.int()),
  lost: z.exactOptional(z.array(z.object({ machine: branded<MachineId>(), swarm: branded<SwarmId>() }))),
  security: z.exactOptional(z.object({ autolock: z.boolean(), rootRotations: z.number() })),
  images: z.record(z.string(), z.string()),
  hashInputs: z.record(z.string(), z.unknown()),
  intents: z.array(intentSchema),
  deletion: z.object({ markedAt: z.number(), because: z.string() }).nullable(),
  firstReadyAt: z.number().nullable(),
  applied: z.object({ specHash: z.string().nullable(), labels: z.record(z.string(), z.array(z.string())) }).optional(),
  health: z
    .array(
      z.object({
        kind: z.enum(['bad', 'start', 'startup']),
        machine: branded<MachineId>(),
        pool: z.string(),
        at: z.number(),
      }),
    )
    .default([]),
  rollout: z
    .object({
      startedAt: z.number(),
      state: z.enum(['fresh', 'moving', 'dipped', 'well']),
      since: z.number(),
      weak: z.array(z.string()),
      ports: z.exactOptional(
        z.array(
          z.object({ pool: z.string(), service: z.string(), port: z.number(), except: z.array(branded<NodeId>()) }),
        ),
      ),
      portsMissingSince: z.exactOptional(z.number()),
    })
    .nullable()
    .default(null),
  rebalance: z
    .object({
      services: z.array(z.object({ id: z.string(), forceUpdate: z.number() })),
      begunAt: z.number().nullable(),
    })
    .nullable()
    .default(null),
  durations: z.object({ startup: duration, drain: duration }).default({}),
  restarts: z.exactOptional(
    z.array(
      z.object({
        machine: branded<MachineId>(),
        why: z.string(),
        state: z.enum(['drains', 'restarts', 'over']),
        at: z.number(),
        isAsked: z.exactOptional(z.literal(true)),
        needed: z.exactOptional(z.string()),
      }),
    ),
  ),
  backups: z.exactOptional(backupsRecordSchema),
  volumes: z.exactOptional(volumeLocationsSchema),
  disks: z.exactOptional(dataDisksSchema),
  versionChanges: z.exactOptional(versionChangesSchema),
  jobs: z.exactOptional(z.record(z.string(), jobRecordSchema)),
  renewals: z.exactOptional(z.array(z.object({ service: z.string(), forceUpdate: z.number(), at: z.number() }))),
  sizes: z.exactOptional(z.record(z.string(), poolSizeSchema)),
  corrections: z.record(z.string(), z.object({ count: z.int(), at: z.number() })).default({}),
  deployments: z.exactOptional(
    z.record(
      z.string(),
      z.object({
        hash: z.string(),
        at: z.number(),
        commit: z.string().nullable(),
        services: z.record(z.string(), z.string()),
        verified: z.exactOptional(verifiedSchema),
        mismatches: z.exactOptional(z.record(z.string(), z.int())),
        isClean: z.boolean(),
        loginAt: z.exactOptional(z.number()),
        rolledBack: z.exactOptional(z.record(z.string(), z.string())),
        askedAt: z.exactOptional(z.number()),
        images: z.exactOptional(z.record(z.string(), z.string())),
        notices: z.exactOptional(z.array(z.string())),
        agreed: z.exactOptional(z.string()),
        releases: z.exactOptional(
          z.array(
            z.object({
              hash: z.string(),
              at: z.number(),
              commit: z.string().nullable(),
              lastCommit: z.exactOptional(z.string()),
              services: z.record(z.string(), z.string()),
              verified: verifiedSchema,
              jobs: z.array(z.string()),
              failure: z.exactOptional(z.string()),
            }),
          ),
        ),
        rollback: z.exactOptional(
          z.object({
            from: z.string(),
            to: z.string(),
            at: z.number(),
            by: z.string().nullable(),
            why: z.exactOptional(z.string()),
            isStarted: z.exactOptional(z.literal(true)),
          }),
        ),
        check: z.exactOptional(
          z.object({
            hash: z.string(),
            at: z.number(),
            refusal: z.exactOptional(z.string()),
            hasLogin: z.exactOptional(z.literal(true)),
            isOverridden: z.exactOptional(z.literal(true)),
          }),
        ),
        attempt: z.exactOptional(
          z.object({
            hash: z.string(),
            warnings: z.exactOptional(z.array(z.string())),
            queued: z.exactOptional(z.array(z.string())),
            submitted: z.exactOptional(z.record(z.string(), z.number())),
            isSubmitting: z.exactOptional(z.literal(true)),
          }),
        ),
      }),
    ),
  ),
});

/**
 * Parses a stored record, for every provider. The spec gets defaults for fields newer than the record, and its hash is
 * recomputed. The spec file gets the same defaults, so upgrading skep alone does not change the spec (safety.md S14).
 * An invalid record is `unreadable`, never "no record", because a cluster depends on it.
 * @param stored JSON text, or its parsed value
 */
export function readRecord(cluster: ClusterName, stored: unknown): Result<ClusterRecord, Problem> {
  const unreadable = (detail: string) =>
    fail<Problem>({ kind: 'unreadable', what: `the cluster record of ${cluster}`, detail });
  const value = typeof stored === 'string' ? parseJson(stored) : stored;
  const header = recordHeaderSchema.safeParse(value);
  if (!header.success) return unreadable('it is not a skep cluster record');
  const { format, writer } = header.data;
  if (format !== FORMAT)
    return unreadable(`written by skep ${writer} in format ${format}, but this version reads format ${FORMAT}`);
  const parsed = recordSchema.safeParse(value);
  if (!parsed.success) return unreadable(`written by skep ${writer}; ${firstIssue(parsed.error)}`);
  const { data } = parsed;
  const specHash = specHashOf(data.spec);
  const applied = data.applied
    ? { ...data.applied, specHash: data.applied.specHash === data.specHash ? specHash : data.applied.specHash }
    : { specHash: data.firstReadyAt === null ? null : specHash, labels: labelKeys(data.spec) };
  return ok({ ...data, specHash, applied });
}

/** The keys of `nodeLabels`, by pool. */
export function labelKeys({ spec }: ClusterSpec): Readonly<Record<string, readonly string[]>> {
  const pools = [{ name: MANAGERS, nodeLabels: spec.managers.nodeLabels }, ...spec.workers];
  return Object.fromEntries(pools.map(({ name, nodeLabels }) => [name, Object.keys(nodeLabels).sort()]));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

const firstIssue = ({ issues: [issue] }: z.ZodError): string => `${issue?.path.join('.')}: ${issue?.message}`;
