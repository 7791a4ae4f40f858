import { relative } from 'node:path';
import { SKEP } from '../../model/commands.ts';
import { isPublic } from '../../model/hosts/public-address.ts';
import { routesOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { Rebuild } from '../../operations/init/facts.ts';
import { type RemainingStack, remainingStacksOf } from '../../operations/init/remaining-stacks.ts';
import type { InitRun } from '../../operations/init/steps.ts';
import type { OpenServers } from '../install/open-servers.ts';

/** What `skep init --replace` prints for a cluster that has lost its only server. */

/** For the plan. */
export async function describeRebuild({ facts, paths, context }: InitRun): Promise<readonly string[]> {
  const { name, located, replacement } = facts;
  if (!replacement?.rebuild || !located) return [];
  const { lastStatus, usesSops, warnings } = replacement.rebuild;
  const backups = located.document.spec?.spec.backups;
  return [
    `${replacement.name} was the only server, so ${name} gets a new swarm. This command restores no data.`,
    backups
      ? `Each service that has a backup in ${backups.to} will wait for its restore. Writes since that backup are lost.`
      : `Warning: the spec has no backups, so all data on ${replacement.name} is lost. If a colleague has set them up, answer no, and pull the spec.`,
    ...describeEmptyStarts(await remainingStacksOf(located, lastStatus, paths, context)),
    ...(usesSops ? [`Afterwards, install the controller with your age key: ${installWithKey(name)}`] : []),
    ...warnings.map((warning) => `Warning: ${warning}`),
  ];
}

export const installWithKey = (cluster: string): string => `${SKEP.install(cluster)} --sops-key-file FILE`;

function describeEmptyStarts(stacks: readonly RemainingStack[]): readonly string[] {
  const services = stacks.flatMap(({ startingEmpty }) => startingEmpty ?? []).sort();
  const unknown = stacks.filter(({ startingEmpty }) => startingEmpty === null).map(({ name }) => name);
  return [
    ...(services.length > 0
      ? [`These services have data without a backup, and start empty: ${services.join(', ')}`]
      : []),
    ...(unknown.length > 0
      ? [
          `This directory does not tell which services of ${unknown.join(', ')} have a backup. Those without one start empty.`,
        ]
      : []),
  ];
}

/** A stack waits for those in its `after`, which are healthy only once they are restored. */
function stackSteps(cluster: string, stacks: readonly RemainingStack[], hasBackups: boolean): readonly string[][] {
  return stacks.flatMap(({ name, needsDeploy, secrets }, i) => {
    const ending = hasBackups ? ' The command fails once a service waits for its restore:' : '';
    const flags = secrets.flatMap((path) => ['--secret', path]);
    const deploy = needsDeploy
      ? [
          `Deploy ${name} from its project's directory, with production's secret files in place.${ending}`,
          SKEP.deployWith([cluster, '--name', name, ...flags]),
        ]
      : [`Wait until the controller has deployed ${name}.${ending}`, SKEP.waitUntilDeployed(cluster, name)];
    const isLast = stacks[i + 1]?.isDependent ?? true;
    return isLast && hasBackups ? [deploy, ['Restore the data:', SKEP.restore(cluster)]] : [deploy];
  });
}

/** What remains, in order. */
export async function summaryOfRebuild(
  { facts, plan, paths, context }: InitRun,
  { lastStatus }: Rebuild,
  { cluster, spec, located }: OpenServers,
  status: ClusterStatus,
): Promise<readonly string[]> {
  const [successor] = plan.servers;
  const name = facts.replacement?.name;
  const lost = name === successor.name ? `the lost ${name}` : name;
  const all = await remainingStacksOf(located, lastStatus, paths, context);
  // A repeated command may find some of them done.
  const stacks = all.filter(
    (stack) => !status.stacks?.some((each) => each.name === stack.name && each.state === 'Healthy'),
  );
  const known = (spec.spec.stacks ?? []).map((stack) => stack.name);
  const others = (lastStatus?.stacks ?? []).map((stack) => stack.name).filter((stack) => !known.includes(stack));
  const hosts = [...new Set(routesOf(spec).map(({ host }) => host))];
  const file = relative(context.cwd, located.file.path);
  const steps = [
    ...(spec.spec.stacks?.some(({ registryAuth }) => registryAuth)
      ? [['Send the logins for private images:', `${SKEP.push(cluster)} --registry-auth-file FILE`]]
      : []),
    ...stackSteps(cluster, stacks, Boolean(spec.spec.backups)),
    ['Send your notify file. Until then, the controller sends no alerts:', SKEP.push(cluster, { notifyFile: 'FILE' })],
    [
      `Point ${hosts.length > 0 ? `the DNS records of ${hosts.join(', ')}` : 'your DNS records'} to ${successor.name} (${successor.addresses.find(isPublic) ?? 'its public address'}).${hosts.length > 0 ? ' The routes get their certificates only then.' : ''}`,
    ],
    [`Commit ${file}, and authorize the SSH keys of colleagues and pipelines on ${successor.name}.`],
    [
      'If the controller followed git, push that commit, and set it up again:',
      `${SKEP.install(cluster, { url: 'URL', branch: 'BRANCH' })} --git-key-file FILE`,
    ],
  ];
  return [
    `✓ ${successor.name} has replaced ${lost}, and runs the controller of a new swarm.`,
    `Delete or reinstall ${lost}. It must never start again: it would run its jobs, and write backups of outdated data.`,
    `Stacks of other repositories are ${others.length > 0 ? `not in this spec (${others.join(', ')})` : 'unknown here'}. Each must be deployed from its own repository, and then restored.`,
    ...describeEmptyStarts(all),
    stacks.length > 0 ? '✗ The site is down until you have finished these steps:' : 'These steps may remain:',
    ...steps.flatMap(([text, ...commands], i) => [`  ${i + 1}. ${text}`, ...commands.map((line) => `       ${line}`)]),
  ];
}
