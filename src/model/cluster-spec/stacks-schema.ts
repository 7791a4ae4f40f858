import { z } from 'zod';
import { duration } from './field-types.ts';
import { httpChecksSchema } from './http-checks-schema.ts';
import { routeSchema } from './routes-schema.ts';

/** An absolute path, or one relative to the spec file. */
const file = () => z.string().min(1);

/** Docker prefixes service names with the stack name, and service names are limited to 63 characters. */
const STACK_NAME = /^[a-zA-Z0-9]([a-zA-Z0-9_-]{0,38}[a-zA-Z0-9])?$/;

export const imageCheckSchema = z.strictObject({
  test: z
    .array(z.string())
    .min(2)
    .refine(([kind]) => kind === 'CMD' || kind === 'CMD-SHELL', 'must start with CMD or CMD-SHELL')
    .describe('The command, after CMD or CMD-SHELL'),
  interval: duration().optional().describe('Time between two checks'),
  timeout: duration().optional().describe('Time limit of one check'),
  startPeriod: duration().optional().describe('Time after a start in which failures do not count'),
  retries: z.int().min(1).optional().describe('Consecutive failures that make a task unhealthy'),
});

export type ImageCheck = z.output<typeof imageCheckSchema>;

export const stacksSchema = z.array(
  z.strictObject({
    name: z
      .string()
      .regex(STACK_NAME, '1–40 letters, digits, - and _, beginning and ending with a letter or digit')
      .describe('As in `docker stack ls`. Renaming creates a new stack'),
    format: z
      .enum(['Stack', 'Compose'])
      .optional()
      .describe(
        'Stack (the default): the files mean what they do to `docker stack deploy`. Compose: they mean what they do to `docker compose up`',
      ),
    edition: z
      .int()
      .min(1)
      .max(2)
      .optional()
      .describe(
        'With `format: Compose`: the set of translation rules and defaults. 1 (the default): those of skep 0.8. 2: the current ones, which `skep deploy` gives a new stack',
      ),
    released: z
      .boolean()
      .optional()
      .describe(
        "With `format: Compose`: the controller keeps the stack's files, secrets and images, and `skep deploy` replaces them from any clone. The files that this entry names need not exist",
      ),
    compose: z
      .array(file())
      .min(1)
      .meta({ examples: [['stacks/shop/compose.yaml']] })
      .describe('Compose files, relative to this file. Later ones override earlier ones'),
    env: file().nullable().default(null).describe('File with variable values for the Compose files'),
    profiles: z
      .array(z.string().min(1))
      .optional()
      .describe('With `format: Compose`: the profiles to enable. Default: `COMPOSE_PROFILES` in `env`'),
    data: z
      .array(file())
      .optional()
      .meta({ examples: [['./volumes']] })
      .describe(
        'With `format: Compose`: relative binds at or under these paths become volumes. Paths are relative to the first Compose file',
      ),
    privateFiles: z
      .array(file())
      .optional()
      .meta({ examples: [['stacks/shop/certs/key.pem']] })
      .describe(
        'With `format: Compose`: files of the project that are not in git, relative to this file. The stack is not deployed while one is missing',
      ),
    built: z
      .record(z.string(), z.string().min(1))
      .optional()
      .describe(
        'With `format: Compose`: the image that was built for each service, which replaces its `image`. `skep deploy` and `skep set-image` write it',
      ),
    pushTo: z
      .array(z.string().min(1))
      .optional()
      .meta({ examples: [['registry.example.com/web']] })
      .describe(
        'With `format: Compose`: the repositories to which `skep deploy` pushes the images under `built`. `skep deploy --push` writes it',
      ),
    imageVolumes: z
      .record(z.string(), z.array(z.string().startsWith('/')))
      .optional()
      .meta({ examples: [{ db: ['/var/lib/postgresql/data'] }] })
      .describe(
        "With `format: Compose`: the `VOLUME` paths of each service's image that no mount covers. Each becomes a named volume. `skep deploy` writes it",
      ),
    imageChecks: z
      .record(z.string(), imageCheckSchema)
      .optional()
      .meta({ examples: [{ web: { test: ['CMD', 'bin/check'], interval: '5s' } }] })
      .describe(
        "With `format: Compose`: the `HEALTHCHECK` of each built image that counts as its service's `healthcheck`. `skep deploy` writes it",
      ),
    plainFiles: z
      .record(z.string(), z.boolean())
      .optional()
      .meta({ examples: [{ uploads: true, data: false }] })
      .describe(
        'With `format: Compose`: whether each volume or host directory holds only plain files, and no SQLite or other database. `skep deploy` asks',
      ),
    after: z
      .array(z.string().min(1))
      .default([])
      .describe('Stacks of this cluster that must be healthy before this one is deployed'),
    order: z
      .enum(['Parallel', 'DependsOn'])
      .optional()
      .describe(
        'Parallel: update all services at once. DependsOn: update a service once those in its depends_on are healthy or complete. Default: DependsOn with `format: Compose`, otherwise Parallel',
      ),
    registryAuth: z
      .boolean()
      .default(false)
      .describe("Send the registry credentials of skep's host to the nodes, for private images"),
    images: z
      .enum(['Keep', 'Follow'])
      .default('Keep')
      .describe(
        'Keep: resolve a tag when its service is deployed. Follow: resolve it every few minutes and redeploy when the image changes',
      ),
    drift: z
      .enum(['Correct', 'Report'])
      .default('Correct')
      .describe('Correct: redeploy a service that was changed manually. Report: only report the drift'),
    routes: z.array(routeSchema).optional().describe('Domains that are served over HTTPS: see docs/guides/https.md'),
    httpChecks: httpChecksSchema.optional().describe('URLs that must respond: see docs/guides/monitoring.md'),
    timeout: duration().default('10m').describe('The stack fails if its services are not up within this time'),
    onFailure: z
      .enum(['Report', 'Rollback'])
      .optional()
      .describe(
        'Report (the default): leave a failed deployment as it is. Rollback: return to the last healthy one, unless that has a risk, such as a job that ran or a service with data',
      ),
    watch: duration()
      .optional()
      .describe(
        'A deployment still fails if its services crash within this time after they became healthy. Default 5m',
      ),
  }),
);

export type StackDeclaration = z.output<typeof stacksSchema>[number];

export const orderOf = ({ order, format }: Pick<StackDeclaration, 'order' | 'format'>): 'Parallel' | 'DependsOn' =>
  order ?? (format === 'Compose' ? 'DependsOn' : 'Parallel');
