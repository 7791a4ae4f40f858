import { localSourcesIn, storageFactsOf } from '../../compose/service-data.ts';
import { needsOf } from '../../compose/service-needs.ts';
import { type ComposeService, fileToDeploy, type StackFile } from '../../compose/stack-file.ts';
import { parseImageName, withoutDigest } from '../../model/image-reference.ts';
import { type DeclaredStack, STACK_LABEL } from '../../model/stack.ts';
import type { StackStep } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { StackService } from '../../providers/stacks.ts';
import { containerOf } from './stack-container.ts';

/** The service fields that a simulated swarm honors, in the format of `docker stack config`. */
interface Service {
  readonly image?: string;
  readonly volumes?: ComposeService['volumes'];
  readonly ports?: readonly { readonly published?: number; readonly protocol?: string; readonly mode?: string }[];
  readonly deploy?: {
    readonly mode?: string;
    readonly replicas?: number | string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly placement?: {
      readonly constraints?: readonly string[];
      readonly max_replicas_per_node?: number;
    };
    readonly resources?: {
      readonly reservations?: { readonly cpus?: string | number; readonly memory?: string | number };
    };
    readonly restart_policy?: { readonly condition?: string; readonly max_attempts?: number };
    readonly update_config?: { readonly order?: string; readonly failure_action?: string };
  };
}

const FAILURES: Readonly<Record<string, (image: string) => string>> = {
  fails: () => 'task: non-zero exit (1)',
  'no-image': (image) => `No such image: ${image}`,
  'out-of-memory': () => 'task: non-zero exit (137)',
  unhealthy: () => 'task: non-zero exit (143): dockerexec: unhealthy container',
  'port-in-use': () => 'starting container failed: Bind for 0.0.0.0:8080 failed: port is already allocated',
};

/** How a service's tasks fail in a simulated swarm: by its label, or by its image's tag. */
const simulatedFailureOf = (image: string, labels: Readonly<Record<string, string>>): string | undefined =>
  [labels[LABEL.simulated], parseImageName(image).tag].find((kind) => Object.hasOwn(FAILURES, kind ?? ''));

const MODES = ['global', 'replicated-job', 'global-job'] as const;

/** Converts a deployment into services for a simulated swarm. Pure. */
export function stackServices(
  { file, desired }: { readonly file: StackFile; readonly desired?: DeclaredStack },
  {
    stack,
    kept,
    services: names,
    forceRestart = [],
    pinFirst = [],
    jobs = {},
  }: Extract<StackStep, { readonly kind: 'deploy' }>,
): readonly StackService[] {
  const { services } = JSON.parse(fileToDeploy(stack, file, kept, names, {}, desired).replaceAll('$$', '$')) as {
    readonly services: Readonly<Record<string, Service>>;
  };
  return Object.entries(services).map(([key, { image = '', deploy = {}, volumes, ports = [] }]): StackService => {
    const { labels = {}, placement = {}, restart_policy: restart = {}, update_config: update = {} } = deploy;
    const { constraints, reservations, hostPorts } = needsOf({ deploy, ports });
    const mode = MODES.find((candidate) => candidate === deploy.mode) ?? 'replicated';
    const name = `${stack}_${key}`;
    const storage = storageFactsOf(stack, { ...(volumes && { volumes }) }, file.volumes);
    const namedNetworks = Object.keys(file.services[key]?.networks ?? { default: null }).flatMap((network) => {
      const declared = file.networks?.[network];
      return declared?.name && !declared.external ? declared.name : [];
    });
    return {
      name,
      ...(image && { image: withoutDigest(image) }),
      mode,
      replicas: mode.startsWith('global') ? null : Number(deploy.replicas ?? 1),
      labels: { ...labels, [STACK_LABEL]: stack },
      localData: [...localSourcesIn(storage), ...(storage.anonymousData ?? [])].sort(),
      container: containerOf(stack, file.services[key] ?? {}, file.volumes),
      ...(namedNetworks.length > 0 && { namedNetworks }),
      constraints,
      maxReplicasPerNode: placement.max_replicas_per_node ?? 0,
      reservations,
      hostPorts,
      ports: ports.flatMap(({ published, protocol = 'tcp', mode }) =>
        published && mode !== 'host' ? `${published}/${protocol}` : [],
      ),
      restart: (['none', 'on-failure'] as const).find((candidate) => candidate === restart.condition) ?? 'any',
      restartMaxAttempts: restart.max_attempts ?? 0,
      updateOrder: update.order === 'start-first' ? 'start-first' : 'stop-first',
      rollsBack: update.failure_action === 'rollback',
      failure: FAILURES[simulatedFailureOf(image, labels) ?? '']?.(image) ?? null,
      forceRestart: forceRestart.includes(name),
      ...(jobs[name] !== undefined && { seenVersion: jobs[name] }),
      ...(pinFirst.includes(name) && { pinsFirst: true }),
    };
  });
}
