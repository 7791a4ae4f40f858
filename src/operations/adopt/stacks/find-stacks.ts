import { mapLimit } from '../../../base/concurrency.ts';
import { CliError } from '../../../base/exit.ts';
import { NO_CLIENT, type RunProgram } from '../../../base/run-program.ts';
import { isScheduled } from '../../../model/jobs/schedule.ts';
import { takeoverDigest } from '../../../model/policy/takeover.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { ClusterRef } from '../../../providers/refs.ts';
import { composeFile, type LiveStack, stacksIn } from './compose-file.ts';
import { composeText } from './compose-text.ts';
import { isUserDefined } from './declarations.ts';
import { dryRunDeploy, type StackTexts } from './dry-run.ts';
import { envText } from './env-text.ts';
import { extractSecrets } from './extract-secrets.ts';
import { type KnownSecret, knownSecretsIn, passwordsLeftIn } from './known-secrets.ts';
import type { LiveSwarm, ServiceSpec } from './live-swarm.ts';
import { looksPlain } from './may-be-secret.ts';
import { specDifferences } from './spec-differences.ts';

/** The generated files of a running stack, verified to match its services. */
export interface FoundStack extends StackTexts {
  readonly name: string;
  /** False for a standalone service. */
  readonly isStack: boolean;
  readonly services: number;
  /** Warnings to show before skep deploys the files. */
  readonly warnings: readonly string[];
  /**
   * The stack's `takeoverDigest`. Null if the takeover would restart a task or run a job, or for a standalone service.
   */
  readonly takeover: string | null;
}

interface FoundStacks {
  readonly stacks: readonly FoundStack[];
  /** One message for each stack that cannot be expressed as a compose file. */
  readonly skipped: readonly string[];
}

const MAX_CONCURRENCY = 4;

/**
 * Generates files for everything that runs in a swarm, except the stacks that the cluster spec already declares.
 * Read-only.
 */
export async function findStacks(
  swarm: LiveSwarm,
  ref: ClusterRef,
  run: RunProgram,
  signal: AbortSignal,
): Promise<FoundStacks> {
  const declaredNames = new Set(ref.spec.spec.stacks?.map(({ name }) => name));
  const known = namesIn(swarm);
  // From all stacks: a client in one stack often has the password of a database in another.
  const secrets = stacksIn(swarm).flatMap((stack) =>
    knownSecretsIn(extractSecrets(composeFile(stack, swarm), known).values),
  );
  const results = await mapLimit(
    stacksIn(swarm).filter(({ name, isStack }) => !isStack || !declaredNames.has(name)),
    MAX_CONCURRENCY,
    (stack) => describeStack(stack, swarm, { known, secrets }, ref, run, signal),
  );
  return {
    stacks: results.flatMap((result) => (typeof result === 'string' ? [] : result)),
    skipped: results.flatMap((result) => (typeof result === 'string' ? result : [])),
  };
}

async function describeStack(
  stack: LiveStack,
  swarm: LiveSwarm,
  { known, secrets }: { readonly known: ReadonlySet<string>; readonly secrets: readonly KnownSecret[] },
  ref: ClusterRef,
  run: RunProgram,
  signal: AbortSignal,
): Promise<FoundStack | string> {
  const { name, isStack, services } = stack;
  const { file, values } = extractSecrets(composeFile(stack, swarm), known, secrets);
  // A name, image or path cannot become a variable: changing the password would then change the volume or the image.
  const exposed = passwordsLeftIn(file, secrets);
  const leak = exposed.find(({ value }) => !looksPlain(value));
  if (leak)
    return `${name}: the password in ${leak.variable} is also part of a name or path, and would be exposed in git`;
  const warnings = [...new Set(exposed.map(({ variable }) => variable))].map(
    (variable) =>
      `the password in ${variable} is a plain word that compose.yaml also uses as a name. Change that password`,
  );
  const env = Object.keys(values).length > 0 ? envText(values) : null;
  const texts = { compose: composeText(file, headerComment(stack, env !== null)), env };
  // A standalone service will have been removed by the time its stack is deployed.
  const targetSwarm = isStack
    ? swarm
    : { ...swarm, services: swarm.services.filter((service) => !services.includes(service)) };
  const dryRun = await dryRunDeploy(name, texts, targetSwarm, ref, run, signal);
  if (!dryRun.ok && dryRun.problem === NO_CLIENT) throw new CliError(`To write stacks, ${NO_CLIENT}`);
  if (!dryRun.ok) return `${name}: ${dryRun.problem}`;
  const differences = services.flatMap(({ Spec }) => {
    const next = dryRun.value.services.get(isStack ? Spec.Name : `${name}_${name}`);
    if (!next) return [{ service: Spec.Name, field: 'Name', isCosmetic: false }];
    const serviceDifferences = isStack
      ? specDifferences(Spec, next, swarm.networks)
      : specDifferences(asStackService(Spec, next, swarm), next, swarm.networks, true);
    return serviceDifferences.map((difference) => ({ ...difference, service: Spec.Name }));
  });
  const inexpressible = [
    ...differences.filter(({ isCosmetic }) => !isCosmetic).map(({ service, field }) => `${field} of ${service}`),
    ...(isStack ? dryRun.value.created : []),
  ];
  if (inexpressible.length > 0) return `${name}: a compose file cannot express ${inexpressible.join(', ')}`;
  const restartWarnings = differences
    .filter(({ field }) => /^(TaskTemplate|EndpointSpec)/.test(field))
    .map(
      ({ service, field }) =>
        `the takeover restarts the tasks of ${service}: ${field} is equivalent but written differently`,
    );
  const jobs = services
    .filter(({ Spec }) => rerunsOnUpdate(Spec))
    .map(({ Spec }) => `the takeover reruns the job ${Spec.Name}: Docker reruns jobs on every deployment`);
  const restarts = isStack ? [...restartWarnings, ...jobs] : [];
  const versions = services.map(({ ID, Version }) => ({ id: ID, version: Version.Index }));
  const takeover = isStack && restarts.length === 0 ? takeoverDigest(dryRun.value.hash, versions) : null;
  return { name, isStack, services: services.length, ...texts, warnings: [...restarts, ...warnings], takeover };
}

/**
 * Any update reruns a job, even a label-only update (swarmkit, controlapi, UpdateService). A scheduled job has no tasks
 * at that point.
 */
const rerunsOnUpdate = ({ Mode, Labels }: ServiceSpec): boolean =>
  Boolean(Mode?.GlobalJob) || (Boolean(Mode?.ReplicatedJob) && !isScheduled(Labels ?? {}));

/** Gives a standalone service the name, label and network that Docker gives every service of a stack. */
function asStackService(spec: ServiceSpec, next: ServiceSpec, swarm: LiveSwarm): ServiceSpec {
  const { TaskTemplate: task, Name } = spec;
  const hasAliases = (target: string): boolean =>
    isUserDefined(swarm.networks.find(({ Id }) => Id === target)?.Name ?? target);
  const networks = task.Networks?.map((attachment) =>
    hasAliases(attachment.Target) ? { ...attachment, Aliases: [...(attachment.Aliases ?? []), Name] } : attachment,
  );
  const label = next.Labels?.[STACK_LABEL] ?? '';
  return {
    ...spec,
    Name: next.Name,
    TaskTemplate: {
      ...task,
      ContainerSpec: { ...task.ContainerSpec, Labels: { ...task.ContainerSpec?.Labels, [STACK_LABEL]: label } },
      Networks: networks ?? next.TaskTemplate.Networks ?? null,
    },
  };
}

const headerComment = ({ name, isStack }: LiveStack, hasValues: boolean): readonly string[] => [
  ...(isStack
    ? [`The stack ${name}, as it was running when skep adopt wrote this file.`]
    : [
        `The service ${name}, as it was running when skep adopt wrote this file. It belongs to no stack, and Docker cannot add a running service to one.`,
        'To have skep manage it, remove the service, and list this file under spec.stacks in the cluster spec.',
      ]),
  ...(hasValues ? ['Possibly secret values are in secrets.env in this directory, which git ignores.'] : []),
];

/**
 * The names of the swarm's resources, and their parts. These are not secret, since the compose files contain them
 * anyway.
 */
function namesIn({ services, networks, secrets, configs }: LiveSwarm): ReadonlySet<string> {
  const names = [
    ...[...services, ...secrets, ...configs].map(({ Spec }) => Spec.Name),
    ...networks.map(({ Name }) => Name),
  ];
  return new Set(names.flatMap((name) => [name, ...name.split('_')]));
}
