import type { Command } from 'commander';
import { badInput } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf } from '../files/paths.ts';
import { registrationOf } from '../registration.ts';
import { scanArguments } from '../scan-arguments.ts';

/** Where the resolver finds a cluster's services. */
export interface NameSources {
  statusOf(cluster: string, paths: Paths): Promise<ClusterStatus | undefined>;
  /** Reads the backup repository, which takes seconds. Rejects if that fails. */
  backupsOf(cluster: string, paths: Paths): Promise<readonly { readonly service: string }[]>;
}

/**
 * Replaces a Compose name in a parsed command with the swarm's name: `web.2` becomes `shop_web.2`. This happens on the
 * user's computer, which has the project, because an older leader accepts only the swarm's names. A service that has
 * exactly the given name has priority, and the command itself reports an unknown name.
 * @returns the command line with the same replacement
 * @throws if the name is ambiguous, or leads a command with `staysInProject` to another project
 */
export async function resolveService(
  command: Command,
  argv: readonly string[],
  sources: NameSources,
  context: CliContext,
): Promise<readonly string[]> {
  const { service } = registrationOf(command);
  const [cluster = '', argument] = command.processedArgs as readonly (string | undefined)[];
  const given: string | undefined = service && (service.option ? command.getOptionValue(service.option) : argument);
  const stack = given && (await stackOf(given, cluster, command, sources, context));
  if (!given || !stack) {
    if (command.getOptionValue('isClusterOmitted')) printStderr(context, printable(`Using cluster ${cluster}.`));
    return argv;
  }
  const name = `${stack}_${given}`;
  printStderr(context, printable(`Using ${name} in cluster ${cluster}.`));
  if (service?.option) command.setOptionValue(service.option, name);
  else command.processedArgs[1] = name;
  const { positions, optionEnds } = scanArguments(argv, command);
  const position = service?.option ? optionEnds[service.option] : positions[1];
  return argv.map((word, index) => (index === position ? word.slice(0, -given.length) + name : word));
}

/** The stack whose service the user means. Undefined if `given` is not a Compose name. */
async function stackOf(
  given: string,
  cluster: string,
  command: Command,
  { statusOf, backupsOf }: NameSources,
  context: CliContext,
): Promise<string | undefined> {
  const { service, runs } = registrationOf(command);
  const paths = pathsOf(command.opts<PathFlags>(), context);
  const status = await statusOf(cluster, paths);
  const [key = ''] = given.split('.');
  const services =
    runs === 'here'
      ? await (await import('./declared-services.ts')).declaredServices(cluster, given, status, paths)
      : servicesIn(status);
  if (services.some(({ name }) => name === key || name === given)) return undefined;
  const stacks = [
    ...new Set(services.flatMap(({ name, stack }) => (stack && name === `${stack}_${key}` ? stack : []))),
  ];
  if (stacks.length === 0) return undefined;
  if (service?.acceptsRemoved && (await backupsOf(cluster, paths)).some((backup) => backup.service === given))
    return undefined;
  const stack = await chooseStack({ key, given }, stacks, cluster, command, context);
  const all = [...new Set([...services, ...servicesIn(status)].flatMap(({ stack }) => stack ?? []))];
  if (service?.staysInProject && all.length > 1)
    await (await import('./stay-in-project.ts')).assertInProject({ stack, given }, all, cluster, paths, context);
  return stack;
}

/** Throws unless the working directory decides between the stacks that have the service. */
async function chooseStack(
  { key, given }: { readonly key: string; readonly given: string },
  stacks: readonly string[],
  cluster: string,
  command: Command,
  context: CliContext,
): Promise<string> {
  if (stacks[0] !== undefined && stacks.length === 1) return stacks[0];
  const { service } = registrationOf(command);
  const paths = pathsOf(command.opts<PathFlags>(), context);
  const { projectAmong } = await import('./project-stacks.ts');
  const project = await projectAmong(stacks, cluster, paths, context);
  if (project.stacks[0] !== undefined && project.stacks.length === 1) return project.stacks[0];
  if (service?.ifAmbiguous === 'useProjectName' && project.stacks.includes(project.name)) return project.name;
  const choices = project.stacks.map((stack) => `${stack}_${given}`).join(' or ');
  throw badInput(printable(`${key} matches services of several stacks in ${cluster}. Specify ${choices}.`));
}

/** The stacks list their declared services even while no manager responds. */
const servicesIn = (
  status?: ClusterStatus,
): readonly { readonly name: string; readonly stack?: string | undefined }[] => [
  ...(status?.services ?? []),
  ...(status?.stacks ?? []).flatMap(({ name: stack, services = [] }) => services.map(({ name }) => ({ name, stack }))),
  ...(status?.backups ?? []).map(({ service }) => ({ name: service })),
];
