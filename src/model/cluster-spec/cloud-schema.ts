import { z } from 'zod';
import { sshSchema } from './ssh-schema.ts';

/** Machines that an external cloud plugin creates. Lists only supported fields. */

/** A name, never a path: a spec must not supply its own executable. */
const PLUGIN_NAME = /^[a-z0-9][a-z0-9-]{0,39}$/;

/** The settings from which a plugin creates a machine. */
export const settings = () =>
  z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.array(z.union([z.string(), z.number()]))]));

export const cloudSchema = z.strictObject({
  program: z
    .string()
    .regex(PLUGIN_NAME, 'a plugin name such as docker')
    .describe('Plugin that creates and deletes the machines: see docs/guides/clouds.md'),
  zones: z
    .array(z.string().regex(/^[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?$/, 'a DNS label'))
    .default([])
    .describe('Zones to spread machines across. Default: the plugin chooses'),
  machine: settings()
    .default({})
    .meta({ examples: [{ type: 'cx33', image: 'debian-13' }] })
    .describe(
      'Machine settings for the plugin. A change replaces machines. `type` may be a list, tried in order when there is no capacity; only changing its first entry replaces machines',
    ),
  pools: z
    .record(z.string(), settings())
    .default({})
    .meta({ examples: [{ managers: { type: 'cx23' } }] })
    .describe('Per-pool overrides of `machine`, field by field'),
  ssh: sshSchema
    .unwrap()
    .omit({ user: true })
    .prefault({})
    .describe('SSH settings for the machines. skep creates its own user on them'),
  limit: z
    .int()
    .min(1)
    .max(10_000)
    .nullable()
    .default(null)
    .describe('Maximum number of machines at any time. Default: the most that the pools need, plus 2'),
  publicSwarm: z
    .boolean()
    .default(false)
    .describe('true: nodes may communicate over the internet. false: skep creates no swarm on public addresses'),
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
