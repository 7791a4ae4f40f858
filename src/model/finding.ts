import { z } from 'zod';

/** What `skep doctor` checks. */
const CHECKS = [
  'engine',
  'api',
  'rootless',
  'cgroup',
  'clock',
  'node',
  'host',
  'modules',
  'inotify',
  'disk',
  'memory',
  'addresses',
  'ports',
  'docker-client',
  'git',
  'directories',
  // Swarm checks:
  'network',
  'members',
  'quorum',
  'services',
  'data',
  'servers',
  'rebuild',
] as const;

const LEVELS = ['ok', 'warning', 'trouble'] as const;

const finding = z.strictObject({
  check: z.enum(CHECKS),
  level: z.enum(LEVELS).describe('warning: it works and you should know, or it cannot be determined'),
  cluster: z
    .string()
    .nullable()
    .describe('The cluster that this is about; null: the host, or a swarm that skep does not keep'),
  saw: z.string().describe('What was seen, or why it is not known'),
  cure: z.string().nullable().describe('What to do about it; null when it is ok'),
  effect: z.string().optional().describe('What people notice of it, where it is about a swarm'),
});
export type Finding = z.output<typeof finding>;

/** Output of `skep doctor -o json`. Stable: fields and checks may be added, but are never changed or removed. */
export const doctorReportSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1'),
  kind: z.literal('DoctorReport'),
  level: z.enum(LEVELS).describe('The worst of all findings'),
  findings: z.array(finding),
});

/** The worst level among the findings, or `ok` if there are none. */
export const worstLevel = (findings: readonly Finding[]): Finding['level'] =>
  LEVELS.findLast((level) => findings.some((found) => found.level === level)) ?? 'ok';
