import { z } from 'zod';
import type { MachineId } from '../ids.ts';
import { COPY_ROUNDS } from './data-work.ts';
import { BACKUP_METHODS } from './snapshot.ts';

/** Volume names and bind mount paths. */
const sources = z.array(z.string()).readonly();
const database = z.enum(['postgres', 'mysql']);
const flag = z.exactOptional(z.literal(true));
const upgrade = z.exactOptional(
  z.object({
    image: z.string(),
    targets: z.exactOptional(z.record(z.string(), z.string())),
    dataDirectory: z.exactOptional(z.string()),
  }),
);

export const machineSchema = z.string().transform((text) => text as MachineId);

/** A `DataAction` as the record stores it. */
export const actionSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('backup'),
    way: z.enum(BACKUP_METHODS),
    sources: z.exactOptional(sources),
    marks: z.exactOptional(z.array(z.string()).readonly()),
    freeze: flag,
    countRows: flag,
    isolated: flag,
  }),
  z.object({ kind: z.literal('prove'), way: z.enum(BACKUP_METHODS), backup: z.string(), upgrade }),
  z.object({
    kind: z.literal('stage'),
    way: z.enum(BACKUP_METHODS),
    backup: z.string(),
    bytes: z.number(),
    sources,
    mark: z.string(),
    dropDatabases: flag,
    exclude: z.exactOptional(sources),
    ignoreErrors: flag,
    upgrade,
  }),
  z.object({ kind: z.literal('swap'), sources, mark: z.string(), undoes: z.exactOptional(z.string()) }),
  z.object({ kind: z.literal('discard'), sources, mark: z.string() }),
  z.discriminatedUnion('way', [
    z.object({ kind: z.literal('restore'), way: database, backup: z.string(), mark: z.string() }),
    z.object({
      kind: z.literal('restore'),
      way: z.literal('files'),
      backup: z.string(),
      sources,
      mark: z.string(),
      bytes: z.number(),
      isAhead: flag,
      isOfMove: flag,
    }),
  ]),
  z.object({ kind: z.literal('aside'), sources, mark: z.string(), keepsRounds: flag }),
  z.object({ kind: z.literal('copy'), sources, round: z.enum(COPY_ROUNDS), isOfMove: flag }),
  z.discriminatedUnion('way', [
    z.object({ kind: z.literal('undo'), way: database, before: z.string(), mark: z.string() }),
    z.object({ kind: z.literal('undo'), way: z.literal('files'), sources, before: z.string(), mark: z.string() }),
  ]),
  z.object({ kind: z.literal('forget'), backups: z.array(z.string()).readonly(), skipsPrune: flag }),
]);

/** The container work of the current phase of an operation or a move. It is recorded before the container starts. */
export const workSchema = z.object({
  id: z.string(),
  machine: machineSchema,
  service: z.string(),
  act: actionSchema,
  at: z.number(),
  /** For an operation that has stopped no service: since when every attempt to observe the work has failed. */
  unobservedSince: z.exactOptional(z.number()),
  /** The result is recorded, and only the container remains to be removed. */
  isOver: flag,
  /** Written by skep 0.6 only: an operator requested this backup. */
  isAsked: flag,
  /** Written by skep 0.6 only: the service is stopped from `since`, and resumes with `replicas` on the node `home`. */
  still: z.exactOptional(
    z.object({
      replicas: z.int(),
      home: z.string(),
      to: z.exactOptional(z.string()),
      since: z.exactOptional(z.number()),
      version: z.exactOptional(z.number()),
    }),
  ),
});

export type RecordedWork = Readonly<z.output<typeof workSchema>>;
export type RecordedAction = RecordedWork['act'];
