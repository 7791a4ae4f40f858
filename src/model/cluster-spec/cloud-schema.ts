import { z } from 'zod';
import { sshSchema } from './ssh-schema.ts';

/** Machines that an external cloud plugin creates. Lists only supported fields. */

/** A name, never a path: a spec must not supply its own executable. */
const PROGRAM = /^[a-z0-9][a-z0-9-]{0,39}$/;

/** The settings from which a plugin creates a machine. */
export const settings = () =>
  z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.array(z.union([z.string(), z.number()]))]));

export const cloudSchema = z.strictObject({
  program: z
    .string()
    .regex(PROGRAM, 'the name of a program, such as docker')
    .describe('The program that makes and deletes the machines: see docs/guides/clouds.md'),
  zones: z
    .array(z.string().regex(/^[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?$/, 'a DNS label'))
    .default([])
    .describe('Machines are spread over these. Default: the program chooses'),
  machine: settings()
    .default({})
    .meta({ examples: [{ type: 'cx32', image: 'debian-13' }] })
    .describe(
      'What the program makes a machine from. A change replaces machines. `type` may be a list, tried in turn when there is no room: of that, only a change of the first replaces machines',
    ),
  pools: z
    .record(z.string(), settings())
    .default({})
    .meta({ examples: [{ managers: { type: 'cx22' } }] })
    .describe('Overrides of `machine` for single pools, field by field'),
  ssh: sshSchema
    .unwrap()
    .omit({ user: true })
    .prefault({})
    .describe('How skep reaches the machines. It makes a user of its own there'),
  limit: z
    .int()
    .min(1)
    .max(10_000)
    .nullable()
    .default(null)
    .describe('Most machines that the cluster may have at once. Default: what the pools need at most, and 2 more'),
  publicSwarm: z
    .boolean()
    .default(false)
    .describe('true: nodes may speak to each other over the internet. false: skep founds no swarm there'),
});

/** `spec.cloud`, normalized. */
export type CloudBlock = z.output<typeof cloudSchema>;

type Settings = CloudBlock['machine'];

/** A pool's machine settings in order of preference, since `type` may be a list. */
export function choicesOf({ machine, pools }: CloudBlock, pool: string): readonly [Settings, ...Settings[]] {
  const settings = { ...machine, ...pools[pool] };
  const [first, ...others] = [settings.type]
    .flat()
    .map((type) => (type === undefined ? settings : { ...settings, type }));
  return [first ?? settings, ...others];
}

/** A pool's preferred machine settings, or the cluster-wide ones if no pool is given. */
export const settingsOf = (block: CloudBlock, pool = ''): Settings => choicesOf(block, pool)[0];
