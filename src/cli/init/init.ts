import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { findCopies } from '../../install/managers/find-copies.ts';
import { SKEP } from '../../model/commands.ts';
import { fingerprint, VERIFY_HOST_KEY_HINT } from '../../model/hosts/host-key.ts';
import { isPublic } from '../../model/hosts/public-address.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { routesOf } from '../../model/sites/route.ts';
import { describeEngineBug } from '../../model/swarm/engine-bugs.ts';
import { untestedVersionNotes } from '../../model/swarm/engine-releases.ts';
import { LOG_LIMIT } from '../../model/swarm/log-rotation.ts';
import { assertMayPush, keepsOtherSpec } from '../../operations/init/controller-files.ts';
import { getsLogRotation, type PlacedServer } from '../../operations/init/facts.ts';
import { type InitRequest, inspect } from '../../operations/init/inspect.ts';
import { statusOf } from '../../operations/init/installed-controller.ts';
import { planInit } from '../../operations/init/plan.ts';
import { planRebuild } from '../../operations/init/plan-rebuild.ts';
import * as steps from '../../operations/init/steps.ts';
import { confirmLost } from '../../operations/recover/confirm-lost.ts';
import { describeNodeLosses } from '../../report/node-loss.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import { applyIgnoreEdit, planIgnoreEdits } from '../../spec-files/ignore-own-directories.ts';
import { allLocatedSpecs, readSpecDirectory } from '../../spec-files/spec-files.ts';
import { print, printStderr } from '../command.ts';
import { pushCluster } from '../commands/push.ts';
import { nameTarget } from '../commands/wait.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { dialogOf } from '../dialog.ts';
import { install, waitForControllers, withResumeHint } from '../install/install.ts';
import { type OpenServers, withServers } from '../install/open-servers.ts';
import { withStatusMirror } from '../remote/status-mirror.ts';
import { waitFor } from '../wait/wait-for.ts';
import { cleartextWarning, confirmFirewall, describeFirewalls, firewallAdviceInPlan } from './firewall.ts';
import { describeSkippedPromotion, offerPromotion } from './promotion.ts';
import { describeRebuild, installWithKey, summaryOfRebuild } from './rebuild.ts';
import { describeReplacement, finishReplacement, powerOffWarning, waitForNode } from './replacement.ts';

export interface InitOptions {
  readonly isPublicNetworkAccepted: boolean;
  readonly yesIKnow: string | undefined;
  readonly timeoutMs: number;
}

interface Step {
  readonly text: string;
  perform(): Promise<unknown>;
}

const RERUN = 'To finish the setup, run the same command again.';
const NO_SETTINGS = { files: {}, descriptions: [] };
const namesOf = (servers: readonly PlacedServer[]): string => servers.map(({ name }) => name).join(', ');

export async function init(request: InitRequest, options: InitOptions, paths: Paths, context: CliContext) {
  const missing = request.archives.find((archive) => !existsSync(archive));
  if (missing) throw badInput(`${missing}: no such file`);
  if (request.replace !== undefined && request.destinations.length > 1)
    throw badInput('--replace takes one new server. Replace or add the others in runs of their own.');
  const dialog = dialogOf(paths, context);
  printStderr(context, `Inspecting ${request.destinations.join(', ')}`);
  const facts = await inspect(request, paths, dialog);
  const { name, replacement } = facts;
  const rebuild = replacement?.rebuild;
  const plan = rebuild ? planRebuild(facts, rebuild) : planInit(facts);
  const proposed = { facts, plan, paths, context: dialog };
  await assertMayPush(proposed);
  const run =
    options.yesIKnow === undefined ? { ...proposed, plan: await offerPromotion(proposed.plan, context) } : proposed;
  const todo = [...(await ignoreSteps(run)), ...stepsOf(run, request, context)];
  if (todo.length > 0) await confirmPlan(run, todo, options, context);
  for (const [i, { text, perform }] of todo.entries()) {
    printStderr(context, printable(`Step ${i + 1} of ${todo.length}: ${text}`));
    await perform().catch((error: unknown) => {
      throw context.signal.aborted
        ? new CliError(`Interrupted in step ${i + 1}. The earlier steps are done. ${RERUN}`)
        : withResumeHint(error);
    });
  }
  if (rebuild?.usesSops && plan.isInstalling)
    throw new CliError(
      `The swarm is ready, but its controller needs the age key of the files that sops has encrypted. Install it, and then run the same command again:\n  ${installWithKey(name)}`,
    );
  const git = gitSourceIn(facts.files ?? {});
  if (git && !rebuild && (run.plan.added.length > 0 || (replacement?.pending && run.plan.isPushing)))
    throw new CliError(
      `The controller ${replacement ? `replaces ${replacement.name}` : 'adds the servers'} once the spec is on the branch ${git.branch}. Commit and push it, and run the same command again.`,
    );
  const isOnlyCluster = allLocatedSpecs(await readSpecDirectory(paths.specs)).length === 1;
  return withServers(name, paths, context, async (opened) => {
    const { successor } = run.plan;
    if (replacement && successor) {
      const target = { replacement, successor, timeoutMs: options.timeoutMs };
      const { summary, outage } = rebuild
        ? {
            summary: [],
            outage: await summaryOfRebuild(run, rebuild, opened, await waitForNode(opened, target, paths, context)),
          }
        : await finishReplacement(opened, target, paths, context);
      // What brings the site back comes last.
      print(context, [...summary, ...(await describeFirewalls(run, opened)), ...outage].map(printable));
      return EXIT.success;
    }
    const code = await waitUntilReady(opened, run, options, context);
    if (code === EXIT.success) print(context, (await summaryOf(run, opened, isOnlyCluster)).map(printable));
    else printStderr(context, `For details: ${SKEP.explain(name)}\nThe controller keeps working. ${RERUN}`);
    return code;
  });
}

async function confirmPlan(run: steps.InitRun, todo: readonly Step[], options: InitOptions, context: CliContext) {
  const { name, manager, replacement } = run.facts;
  const sections = [
    describeServers,
    describeSkippedPromotion,
    replacement?.rebuild ? describeRebuild : describeReplacement,
    cleartextWarning,
    firewallAdviceInPlan,
  ];
  print(context, (await Promise.all(sections.map((describe) => describe(run)))).flat().map(printable));
  // The operator did not name the other nodes of an existing swarm.
  if (run.plan.isAdopting && manager.members.length > 1) await steps.adoptSwarm(run, true);
  const reason = replacement?.pending?.doubt;
  if (reason) await confirmLost([{ machine: replacement.name as MachineId, reason }], options.yesIKnow, run.context);
  const request = {
    name,
    steps: todo.map(({ text }) => text),
    note: powerOffWarning(run),
    confirmation: options.yesIKnow,
  };
  await confirmSteps(request, context);
  await confirmFirewall(run, options.isPublicNetworkAccepted, context);
}

function describeServers({ facts, plan }: steps.InitRun): readonly string[] {
  const declared = facts.located?.document.spec?.spec.hosts?.machines ?? [];
  const newKeys = plan.servers.flatMap(({ name, hostKey }) =>
    hostKey && hostKey !== facts.replacement?.pending?.newKey && declared.every((entry) => entry.hostKey !== hostKey)
      ? `  ${name}  ${fingerprint(hostKey)}`
      : [],
  );
  const bug = describeEngineBug(plan.engine.version);
  // An existing cluster leaves no choice.
  const choosesVersion = plan.servers.every(({ needsEngine }) => needsEngine);
  const { bytes, unconfigured } = plan.mtu;
  const withRotation = plan.servers.filter(getsLogRotation);
  const spec = facts.located?.document.spec;
  const restartsProxy =
    spec && routesOf(spec).length > 0 && facts.manager.members.length === 1 && plan.added.length > 0;
  return [
    ...plan.servers.map(({ name, address, engine }) => {
      const docker = engine
        ? `Docker ${engine.version}, ${plural(engine.containers, 'running container')}`
        : 'no Docker';
      return `${name}: ${docker}, ${isPublic(address) ? 'public' : 'private'} address ${address}`;
    }),
    ...plan.servers.flatMap(({ name, oldData }) =>
      oldData
        ? `${name}: ${oldData.directory} has the data of a removed Docker, with ${plural(oldData.containers, 'container')} and ${plural(oldData.volumes, 'volume')}. The new Docker keeps it, and starts the containers that have a restart policy.`
        : [],
    ),
    ...(bug ? [`Warning: ${bug}.`] : []),
    ...(choosesVersion ? untestedVersionNotes(plan.engine.version) : []),
    ...(unconfigured.length > 0
      ? [
          `Warning: the network between the servers has an MTU of ${bytes}, so overlay networks will drop large packets. First set that MTU in Docker's configuration on ${namesOf(unconfigured)}, which Docker reads only when it starts: see docs/guides/networks.md#fix-an-mtu-mismatch.`,
        ]
      : []),
    ...(withRotation.length > 0
      ? [`A new /etc/docker/daemon.json on ${namesOf(withRotation)} limits each container's log to ${LOG_LIMIT}.`]
      : []),
    ...(facts.located || plan.engine.isManaged
      ? []
      : [
          'skep did not install Docker on every server, so the spec declares no version, and you upgrade Docker yourself.',
        ]),
    ...(newKeys.length > 0
      ? ['This computer has never seen these host keys, which go into the spec:', ...newKeys, VERIFY_HOST_KEY_HINT]
      : []),
    restartsProxy
      ? 'No running engine is restarted. The proxy restarts once, to run on several nodes, so its sites are briefly down. Other containers keep running.'
      : 'No running engine is restarted, and running containers keep running.',
  ];
}

async function ignoreSteps({ facts, paths, context }: steps.InitRun): Promise<readonly Step[]> {
  // A directory that already has the cluster may commit its status on purpose.
  const edits = facts.located ? [] : await planIgnoreEdits(context.cwd, paths);
  return edits.map((edit) => ({
    text: `add ${edit.lines.join(', ')} to ${relative(context.cwd, edit.path)}`,
    perform: () => applyIgnoreEdit(edit),
  }));
}

function stepsOf(run: steps.InitRun, { archives }: InitRequest, context: CliContext): readonly Step[] {
  const { facts, plan, paths } = run;
  const { name, replacement } = facts;
  const { servers, addressPools, added, busy, engine, mtu, successor, promotion, isPromoting } = plan;
  const [manager] = servers;
  const managers = facts.manager.members.filter(({ role }) => role === 'manager').map((member) => member.name);
  const withoutGroup = servers.filter(({ needsDockerGroup }) => needsDockerGroup);
  const bare = servers.filter(({ needsEngine }) => needsEngine);
  const file = relative(context.cwd, facts.located?.file.path ?? `${paths.specs}/${name}.yaml`);
  const roles = added.map(({ server, pool }) => `${server.name} as a ${pool === MANAGERS ? 'manager' : 'worker'}`);
  const moved = isPromoting ? `, and move ${promotion?.worker.name} to the managers` : '';
  // The plan covers the steps of these commands, and their results are in the summary.
  const quiet = { ...context, stdout: { ...context.stdout, write() {} } };
  const installation = {
    archives,
    settings: NO_SETTINGS,
    git: null,
    minReadyMs: 30_000,
    yesIKnow: name,
    isTakeOver: false,
    // The file has outlived the server.
    isBackupPasswordSaved: Boolean(replacement?.rebuild),
  };
  const exchange = plan.isExchanging &&
    replacement &&
    successor && {
      text: `give the entry of ${replacement.name} in ${file} to ${successor.name} (${successor.route.ssh})`,
      perform: () => steps.exchangeEntry(run, replacement.name, successor),
    };
  const rebuild = replacement?.rebuild;
  return [
    withoutGroup.length > 0 && {
      text: `add the SSH user to the group docker on ${namesOf(withoutGroup)}`,
      perform: () => steps.allowDocker(run, withoutGroup).then(() => context.logOut?.()),
    },
    mtu.configured.length > 0 && {
      text: `give overlay networks the servers' MTU of ${mtu.bytes}, in a new /etc/docker/daemon.json on ${namesOf(mtu.configured)}`,
      perform: () => steps.setOverlayMtu(run),
    },
    bare.length > 0 && {
      text: `install Docker ${engine.version} on ${namesOf(bare)} with apt${engine.isManaged ? ', and hold its packages' : ''}`,
      perform: () => steps.installEngines(run, bare),
    },
    rebuild && exchange,
    addressPools !== null && {
      text: `create a swarm on ${manager.name}, at ${manager.address}`,
      perform: () => steps.createSwarm(run, addressPools),
    },
    plan.isAdopting && {
      text: `label the nodes, and store a cluster record in the swarm${facts.located ? '' : ` and the spec in ${file}`}`,
      perform: () => (rebuild ? steps.recordRebuiltSwarm(run) : steps.adoptSwarm(run, false)),
    },
    plan.isInstalling &&
      !rebuild?.usesSops && {
        text: `install the controller on ${managers.join(', ') || manager.name} as the systemd unit skep-controller, and authorize its SSH key on every node`,
        perform: () => withServers(name, paths, context, (opened) => install(opened, installation, paths, quiet)),
      },
    added.length > 0 && {
      text: `add to ${file}: ${roles.join(', ')}${moved}`,
      perform: () => steps.declareServers(run),
    },
    !rebuild && exchange,
    busy.length > 0 && { text: `join ${namesOf(busy)} to the swarm`, perform: () => steps.joinServers(run, busy) },
    plan.isPushing && {
      text: `push all files of ${name} to the controller, which ${replacement ? `removes the lost ${replacement.name} from the swarm, and adds the new server` : 'adds the new nodes'}`,
      async perform() {
        const code = await pushCluster(name, { settings: NO_SETTINGS, force: false }, paths, quiet);
        if (code !== EXIT.success) throw new CliError('The controller cannot log in to every server.');
      },
    },
  ].flatMap((step) => step || []);
}

async function waitUntilReady(
  opened: OpenServers,
  run: steps.InitRun,
  { timeoutMs }: InitOptions,
  context: CliContext,
) {
  const { cluster: name, spec, located } = opened;
  const { paths } = run;
  const named = await nameTarget(name, { for: 'Ready', timeout: timeoutMs, specs: paths.specs }, paths, context);
  const hasOtherSpec = keepsOtherSpec(run);
  if (hasOtherSpec)
    printStderr(
      context,
      printable(
        `The controller keeps its spec, which differs from ${located.file.shown}. Pull if a colleague has changed it. To send yours: ${SKEP.push(name)}`,
      ),
    );
  const target = hasOtherSpec ? ({ for: 'Ready', specHash: null, needsController: true } as const) : named.target;
  const clusters = [{ name, document: { spec, path: located.file.path } }];
  const code = await withStatusMirror({ clusters, hasOthers: false, needsCurrent: true }, paths, context, (statusDir) =>
    waitFor({ ...named, target, statusDir, timeoutMs }, context),
  );
  if (code !== EXIT.success || spec.spec.managers.count === 1) return code;
  printStderr(context, 'Waiting until every manager runs the controller');
  await waitForControllers(opened, timeoutMs, context);
  return code;
}

async function summaryOf(run: steps.InitRun, opened: OpenServers, isOnlyCluster: boolean): Promise<readonly string[]> {
  const { cluster } = opened;
  const { spec } = opened.spec;
  const { count } = spec.managers;
  const isSingle = run.plan.addresses.length === 1;
  const oneManager = isSingle
    ? 'With one server, a reboot is an outage, and losing it loses all data that has no backup. The controller cannot alert you while that server is down.'
    : 'With one manager, nothing is deployed or healed while it is down. For three managers, see docs/guides/more-servers.md.';
  const status = isSingle ? null : statusOf((await findCopies(opened, run.context)).leader, cluster);
  const hasReceivers = FILE_SET_PATHS.notify in (run.facts.files ?? {});
  return [
    `✓ ${cluster} is ready: ${plural(run.plan.addresses.length, 'server')}, ${plural(count, 'manager')}. The controller runs there, so you can switch this computer off.`,
    ...(count === 1 ? [oneManager] : []),
    ...describeNodeLosses(status?.nodeLoss, run.context.clock.now()),
    spec.backups
      ? `Backups go to ${spec.backups.to}.`
      : `There are no backups. After the first deployment: ${SKEP.firstBackup(cluster, 'REPOSITORY')}`,
    hasReceivers ? 'Notifications are set up.' : 'There are no notifications: see docs/guides/monitoring.md.',
    ...(run.plan.added.length > 0 && run.facts.files
      ? [
          `Add the new servers to your DNS records. Colleagues and pipelines need their SSH keys there, and the new spec: commit ${relative(run.context.cwd, opened.located.file.path)}.`,
        ]
      : []),
    ...(await describeFirewalls(run, opened)),
    ...(spec.stacks?.length
      ? []
      : [`Next, in the project's directory: ${SKEP.deploy(isOnlyCluster ? undefined : cluster)}`]),
  ];
}
