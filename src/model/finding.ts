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
  // The self-test on AWS:
  'aws',
] as const;

const LEVELS = ['ok', 'warning', 'trouble'] as const;

const finding = z.strictObject({
  check: z.enum(CHECKS),
  level: z.enum(LEVELS).describe('warning: works but needs attention, or cannot be determined'),
  cluster: z
    .string()
    .nullable()
    .describe('The affected cluster; if null: the host, or a swarm that skep does not manage'),
  saw: z.string().describe('What was observed, or why it is unknown'),
  cure: z.string().nullable().describe('Remediation; null when the level is ok'),
  effect: z.string().optional().describe('User-visible impact, for findings about a swarm'),
  assumption: z
    .strictObject({ id: z.string(), outcome: z.enum(['passed', 'failed', 'not-checked']) })
    .optional()
    .describe('For the check aws: the assumption about AWS, and whether it holds'),
});
export type DoctorFinding = z.output<typeof finding>;

/** Output of `skep doctor -o json`. Stable: fields and checks may be added, but are never changed or removed. */
export const doctorReportSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1'),
  kind: z.literal('DoctorReport'),
  level: z.enum(LEVELS).describe('The worst level of all findings'),
  findings: z.array(finding),
});

/** The worst level among the findings, or `ok` if there are none. */
export const worstLevel = (findings: readonly DoctorFinding[]): DoctorFinding['level'] =>
  LEVELS.findLast((level) => findings.some((entry) => entry.level === level)) ?? 'ok';
