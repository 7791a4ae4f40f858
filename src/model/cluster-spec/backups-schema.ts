import { z } from 'zod';
import { cronFault } from './cron.ts';
import { durationAtLeast } from './field-types.ts';

const count = (most: number, first: number) => z.int().min(0).max(most).default(first);

const keepSchema = z.strictObject({
  daily: count(366, 7).describe('The newest of each of so many days'),
  weekly: count(520, 4).describe('The newest of each of so many weeks'),
  monthly: count(240, 6).describe('The newest of each of so many months'),
});

const STORE = /^(s3:|rest:https?:\/\/)\S+$/;

export const DEFAULT_RESTIC_IMAGE = 'restic/restic:0.19.1';

export const backupsSchema = z.strictObject({
  to: z
    .string()
    .regex(STORE, 'a store as restic writes it: s3:https://HOST/BUCKET/FOLDER or rest:https://HOST/')
    .refine((text) => !/\/\/[^/]*@/.test(text), {
      error: 'has a login in it (allowed: RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD in the file of env)',
    })
    .meta({ examples: ['s3:https://s3.example.com/acme/prod'] })
    .describe("Where the backups go: S3 or restic's REST server, as restic writes it"),
  env: z
    .string()
    .min(1)
    .meta({ examples: ['backup.env'] })
    .describe('File with RESTIC_PASSWORD and the keys of the store, relative to this file. sops may have sealed it'),
  at: z
    .string()
    .refine((text) => cronFault(text) === null, { error: ({ input }) => cronFault(String(input)) ?? '' })
    .default('0 2 * * *')
    .describe('When they are made, as a cron expression, in the time zone of spec.maintenance'),
  keep: z
    .union([z.literal('All'), keepSchema])
    .default({ daily: 7, weekly: 4, monthly: 6 })
    .describe('Which stay when newer ones are good. All: skep removes none'),
  prove: durationAtLeast('1d')
    .default('7d')
    .describe('How often the newest one is restored beside its service, without a network, and its rows are counted'),
  restoreBeforeStart: z
    .boolean()
    .default(true)
    .describe(
      'A new service without a volume waits for skep restore if the repository has its data. false: it starts empty',
    ),
  image: z
    .string()
    .regex(/^\S+$/, 'an image reference such as restic/restic:0.19.1')
    .default(DEFAULT_RESTIC_IMAGE)
    .describe('The image that has restic, 0.17 or newer'),
});

export type BackupsSpec = z.output<typeof backupsSchema>;
export type Keep = BackupsSpec['keep'];
