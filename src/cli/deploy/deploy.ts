import { relative } from 'node:path';
import { stringify } from 'yaml';
import { CliError, EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { nameList, plural } from '../../report/words.ts';
import { describeExposure } from '../../spec-files/deploy/exposure.ts';
import {
  type DeployPlan,
  type DeployRequest,
  planDeployment,
  writeDeployment,
} from '../../spec-files/deploy/plan-deployment.ts';
import { print, printStderr } from '../command.ts';
import { pushCluster } from '../commands/push.ts';
import { nameTarget } from '../commands/wait.ts';
import type { CliContext } from '../context.ts';
import { waitFor } from '../wait/wait-for.ts';

export interface DeployOptions {
  /** Do not ask. */
  readonly yes: boolean;
  /** Also replace files of the copy that have changed since they were copied. */
  readonly force: boolean;
  readonly timeoutMs: number;
}

export async function deploy(
  request: DeployRequest,
  options: DeployOptions,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { cluster } = request;
  const plan = await planDeployment(request, paths, context);
  const { name, home } = plan.project;
  const show = (path: string): string => relative(context.cwd, path) || '.';
  print(context, describePlan(plan, show).map(printable));
  await confirm(plan, cluster, options, context);
  await writeDeployment(plan);
  const changed = [plan.located.file.path, home].map(show);
  print(context, printable(`skep commits nothing. To keep this version: ${ON_CONTROLLER_HOST.addFiles(changed)}`));

  if (runsOnManagers(plan.spec) || runsOnInstance(plan.spec)) {
    const code = await pushCluster(
      cluster,
      { settings: { files: {}, descriptions: [] }, force: false },
      paths,
      context,
    );
    if (code !== EXIT.success) return code;
  } else {
    const controller = await readController(paths.status);
    if (!isAlive(controller, context.clock.now())) {
      const elsewhere = controller
        ? ''
        : `\nIf a controller on another computer manages ${cluster}, bring the files there instead, including those that stay out of git.`;
      printStderr(
        context,
        `The files are written, but no controller is running here to deploy them. ${startControllerAdvice(controller)}${elsewhere}`,
      );
      return EXIT.failure;
    }
  }
  await awaitRecheck(cluster, name, paths, context);
  const flags = { for: 'Deployed', timeout: options.timeoutMs, specs: paths.specs } as const;
  const { target } = await nameTarget(cluster, flags, paths, context);
  const code = await waitFor({ name: cluster, target, statusDir: paths.status, timeoutMs: options.timeoutMs }, context);
  if (code !== EXIT.success) {
    printStderr(context, `For details: ${SKEP.explain(cluster)}`);
    return code;
  }
  const { endpoints = [], routes = [] } = (await readStatus(paths.status, cluster))?.status ?? {};
  const own = endpoints.filter((endpoint) =>
    plan.ports.some(({ port }) => new RegExp(`(^|[ :])${port}(?![\\d.])`).test(endpoint)),
  );
  const sites = routes.flatMap(({ stack, host, problem, because }) =>
    stack === name ? `https://${host}/${problem ? ` has a problem: ${because}` : ''}` : [],
  );
  print(
    context,
    [`Stack ${name} is running on ${cluster}.`, ...[...sites, ...own].map((endpoint) => `  ${endpoint}`)].map(
      printable,
    ),
  );
  return EXIT.success;
}

/** The controller checks the cause of a hold every 5 s, and a check takes a moment. */
const RECHECK = { waitMs: 8_000, pollMs: 250 } as const;

/** An operator may have removed the cause of a hold just now, as with `docker compose down`, so the status may be outdated. */
async function awaitRecheck(
  cluster: string,
  stack: string,
  paths: Paths,
  { clock, signal }: CliContext,
): Promise<void> {
  const deadline = clock.monotonic() + RECHECK.waitMs;
  while (clock.monotonic() < deadline && !signal.aborted) {
    const { stacks = [] } = (await readStatus(paths.status, cluster))?.status ?? {};
    if (!stacks.some(({ name, state }) => name === stack && state === 'Held')) return;
    await clock.sleep(RECHECK.pollMs, signal).catch(() => {}); // interrupted: the wait that follows reports it
  }
}

function describePlan(plan: DeployPlan, show: (path: string) => string): readonly string[] {
  const { located, project, entry, spec, services, removedServices, warnings, ports, files, copy } = plan;
  const section = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
  const inHome = (list: readonly string[]): string => list.map((path) => relative(project.home, path)).join(', ');
  const listed = (label: string, list: readonly string[] = []) =>
    list.length === 0 ? [] : [`${label}: ${inHome(list)}`];
  return [
    `Stack ${project.name} has ${plural(services.length, 'service')}: ${nameList(services)}.`,
    ...(removedServices.length > 0 ? [`This removes ${nameList(removedServices)}.`] : []),
    ...section(`Its entry in ${show(located.file.path)}:`, stringify([entry], { lineWidth: 0 }).trimEnd().split('\n')),
    ...section(`Files in ${show(project.home)}:`, [
      ...[
        ...listed(
          'copy',
          copy?.write.map(({ path }) => path),
        ),
        ...listed('remove', copy?.remove),
      ],
      ...listed(
        'keep out of git',
        files.flatMap(({ path, isPrivate }) => (isPrivate ? path : [])),
      ),
      ...listed('changed since skep copied them, and those changes will be lost', copy?.edited),
    ]),
    ...section(
      'These directories become new volumes on one node, and the services do not use the local ones:',
      plan.newData,
    ),
    ...section('Warnings:', warnings),
    ...section('Ports:', describeExposure(ports, spec)),
    ...(project.existing
      ? []
      : section('On a swarm:', SWARM_NOTES.slice(ports.every(({ isHostMode }) => isHostMode) ? 1 : 0))),
    '',
  ];
}

const SWARM_NOTES = [
  'The routing mesh gives every client a private address, so do not let the application trust private ranges.',
  'Traffic between services crosses the network between the nodes unencrypted.',
];

async function confirm(
  { project, copy }: DeployPlan,
  cluster: string,
  { yes, force }: DeployOptions,
  context: CliContext,
): Promise<void> {
  const needsForce = (copy?.edited.length ?? 0) > 0 && !force;
  if (yes && !needsForce) return;
  const question = `${needsForce ? 'Replace the changed files, and deploy' : 'Deploy'} ${project.name} to ${cluster}? [y/N] `;
  const answer = yes ? null : await context.ask(question);
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return;
  const hint = needsForce
    ? ' To replace the changed files without a question, pass --yes --force.'
    : ' In a script, pass --yes.';
  throw new CliError(`Nothing was written.${answer === null ? hint : ''}`);
}
