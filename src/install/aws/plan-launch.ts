import { CliError } from '../../base/exit.ts';
import { compareVersions, isNewerMinor, minorOf } from '../../base/versions.ts';
import { agentVersionOf, newestControllerFor } from '../../model/agent-version.ts';
import { controllerStack, FILE_SET_KEY } from '../../model/aws-controller.ts';
import { parseFile } from '../../model/cluster-spec/parse.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { untestedVersionNotes } from '../../model/swarm/engine-releases.ts';
import type { AwsBucket, AwsStack, AwsTable } from '../../providers/aws-account.ts';
import { hostKeyStep } from '../../spec-files/delivery/git/source.ts';
import { type FilesRequest, type PlannedFiles, planFiles } from '../../spec-files/delivery/plan-files.ts';
import { assertSopsKey } from '../../spec-files/delivery/push.ts';
import type { Settings } from '../../spec-files/delivery/settings.ts';
import type { SpecDraft } from '../../spec-files/new-spec.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { findRelease, type SkepRelease, versionOfRelease } from '../managers/release-source.ts';
import { awsCliProblem, MIN_AWS_CLI, needsAwsCli } from './aws-cli.ts';
import { bucketDestination } from './bucket-files.ts';
import { checkAccount } from './check-account.ts';
import { readControllerState } from './controller-state.ts';
import { assertKnownSizes, describeEstimate, describeInstances, nodesOf } from './estimate.ts';
import { assertSameVpc, deployedSpecOf } from './identity.ts';
import { type AwsDraft, DEFAULT_TABLE, type Platform, platformOf, previewDraft } from './launch-spec.ts';
import {
  clusterStacksIn,
  findControllerStack,
  type Launcher,
  missingStackError,
  POLL_MS,
  resourcesOf,
} from './launcher.ts';
import { describeRebuild, findRemains, isLost, type Remains } from './rebuild-stack.ts';
import { releaseKey } from './releases.ts';
import { ACCOUNT_STACK, ACCOUNT_VERSION, accountVersionOf, isCreated, settle } from './stacks.ts';

const BACKUPS_NOTE =
  'An upgrade can replace a node with data only once you have set up backups: see docs/guides/aws.md#back-up-service-data';

export interface LaunchRequest {
  /** A draft is completed and saved once the controller's stack exists. */
  readonly spec: AwsDraft | LocatedSpec;
  /** Whether a running controller is replaced by this version of skep, on the current image. */
  readonly upgrades: boolean;
  /** The values of `--archive`, absolute. */
  readonly archives: readonly string[];
  /** A temporary directory, which the caller removes. */
  readonly work: string;
  readonly settings: Settings;
  readonly git: FilesRequest['git'];
}

export interface LaunchPlan {
  readonly request: LaunchRequest;
  /** For the prompt. Empty if there is nothing to confirm. */
  readonly steps: readonly string[];
  /** Null unless the nodes are yet to be created. */
  readonly estimate: string | null;
  readonly table: string;
  readonly platform: Platform;
  /** Null keeps what the stack has. */
  readonly version: { readonly release: SkepRelease; readonly image: string } | null;
  /** The zones of a new cluster. Null leaves the choice to the template. */
  readonly zones: readonly string[] | null;
  /** For stacks that are yet to be created. */
  readonly tags: Readonly<Record<string, string>>;
  /** The controller's stack exists, but its Auto Scaling group must be created again. */
  readonly lacksGroup: boolean;
  /** Set if the controller's stack was deleted under the running cluster, and must be rebuilt. */
  readonly remains: Remains | null;
  /** Null if the controller has its files, and no flag changes them. */
  readonly files: PlannedFiles | null;
  readonly isFirstPush: boolean;
  /** The file set was deleted, and with it the settings that earlier commands sent. */
  readonly losesSettings: boolean;
}

const CONTROLLER_DISK_GIB = 10;

/** Compares the account with the request, and refuses what cannot succeed. Changes nothing. */
export async function planLaunch(request: LaunchRequest, launcher: Launcher): Promise<LaunchPlan> {
  const { account, cluster, paths, env } = launcher;
  const located =
    'document' in request.spec ? request.spec : locate(request.spec, previewDraft(request.spec, account.region));
  const spec = located.document.spec as ClusterSpec;
  const platform = platformOf(spec);
  const shared = await settle(ACCOUNT_STACK, launcher);
  const found = await findControllerStack(launcher);
  const table = shared?.parameters.TableName ?? (env.SKEP_TABLE || DEFAULT_TABLE);
  const record = (await account.table(table).exists()) ? await account.table(table).record(cluster) : null;
  // `skep rm` deletes the record before the stack, so this is not an interrupted deletion.
  const isOrphaned = 'document' in request.spec && record?.owner === controllerStack(cluster) && isLost(found);
  const recordedVpc = isOrphaned && deployedSpecOf(record).spec.aws?.network.vpcId;
  if (recordedVpc) await assertSameVpc(spec, recordedVpc, account);
  const remains = recordedVpc ? await findRemains(recordedVpc, launcher) : null;
  const own = remains ? null : found;
  const { Bucket, VpcId } = remains
    ? { Bucket: remains.resources.Bucket, VpcId: remains.resources.Vpc }
    : await resourcesOf(own, account);
  if (own?.status.startsWith('DELETE'))
    throw record
      ? await missingStackError(launcher)
      : new CliError(`${cluster} is being deleted. To finish that first: ${SKEP.rm(cluster)}`);
  if ('document' in request.spec) {
    if (!Bucket || !VpcId) throw await missingStackError(launcher);
    await assertSameVpc(spec, VpcId, account);
  }
  const bucket = Bucket ? account.bucket(Bucket) : null;
  const current = bucket && (await readFileSet(bucket, record && account.table(table), launcher));
  if (
    !('document' in request.spec) &&
    (current || record || clusterStacksIn(await account.stacks(), cluster).length > 0)
  )
    throw new CliError(
      `A cluster named ${cluster} already exists in ${await account.describe()}, region ${account.region}, but its spec is not in ${paths.specs}. Use the directory with its spec, or choose another name.`,
    );

  const { settings, git } = request;
  const pushed = current?.pushed?.files ?? null;
  const hasFiles = pushed === null || git !== null || settings.descriptions.length > 0;
  const files = hasFiles ? await planFiles({ located, pushed, settings: settings.files, git }, paths, launcher) : null;
  if (files)
    assertSopsKey({ ...(current && filesOf(current)), ...files.remote?.files, ...files.project, ...files.settings });

  const installed = own?.parameters.Release || null;
  // An update that is in progress may still be rolled back.
  const isInstalled = installed !== null && /^UPDATE_(ROLLBACK_)?COMPLETE/.test(own?.status ?? '');
  if (!isInstalled) assertKnownSizes(nodesOf(spec));
  const version = isInstalled && !request.upgrades ? null : await findVersion(request, platform, launcher);
  const lastRelease = installed ?? (remains?.stack.parameters.Release || null);
  if (version) assertCompatible(version.release, lastRelease, record?.text ?? null, spec, launcher.version);
  const controller = { count: 1, type: platform.controllerType, diskGiB: CONTROLLER_DISK_GIB };
  const isNew = installed === null && record === null;
  const chosen = (isCreated(own) && own.parameters.Zones && [...new Set(own.parameters.Zones.split(','))]) || null;
  const newCluster = isNew && version && { controller, nodes: nodesOf(spec), image: version.image, zones: chosen };
  const { zones, notes } = newCluster ? await checkAccount(newCluster, account) : { zones: null, notes: [] };
  const lacksGroup = isInstalled && (await hasNoControllerGroup(launcher));
  const lacksRelease = !isNew && version && bucket && (await bucket.sha256Of(releaseKey(version.release.id))) === null;
  const losesSettings = Boolean(record && !current);
  const steps = [
    ...accountSteps(shared, table),
    ...(remains ? describeRebuild(remains) : []),
    !isCreated(own) &&
      !remains &&
      `create the stack ${controllerStack(cluster)}: a VPC${zones ? ` in ${zones.join(', ')}` : ''}, a private bucket and an SSH key`,
    !('document' in request.spec) && `write the spec to ${located.file.shown}`,
    losesSettings && LOST_FILES_STEP,
    ...settings.descriptions.map((description) => `send ${description} to the controller`),
    git && files?.git && `deploy every commit of the branch ${files.git.branch} of ${files.git.url}`,
    git && files?.git && hostKeyStep(files.git),
    lacksRelease &&
      version.release.id === installed &&
      `upload skep ${installed} again, because the bucket has lost it. If its checksum differs, replace the controller's instance`,
    (installed === null || lacksGroup) &&
      `launch the controller, skep ${version?.release.version ?? versionOfRelease(installed ?? '')}, on ${describeInstances([controller])}`,
    isNew &&
      `launch the nodes, ${describeInstances(nodesOf(spec))}, with Debian 13 and Docker ${spec.spec.engine.version}`,
    isNew && spec.spec.aws?.balancer && 'create a public load balancer once a service publishes a port',
    installed !== null && !lacksGroup && version && own && upgradeStep(own, version),
  ].filter((step) => typeof step === 'string');
  const cost = describeEstimate([controller, ...nodesOf(spec)], spec.spec.aws?.balancer);
  const untested = spec.spec.engine.version ? untestedVersionNotes(spec.spec.engine.version) : [];
  const estimate = isNew
    ? [cost, ...untested, BACKUPS_NOTE, ...notes, ...(await awsCliNotes(spec, launcher))].join('\n')
    : null;
  const tags = { ...spec.metadata.labels, ...spec.spec.aws?.tags };
  return {
    request,
    steps,
    estimate,
    table,
    platform,
    version,
    zones,
    tags,
    lacksGroup,
    remains,
    files,
    isFirstPush: pushed === null,
    losesSettings,
  };
}

async function awsCliNotes(spec: ClusterSpec, launcher: Launcher): Promise<readonly string[]> {
  if (!needsAwsCli(spec)) return [];
  const problem = await awsCliProblem(launcher);
  return [`Deployments, logs and shells need AWS CLI ${MIN_AWS_CLI} or later${problem ? `, but ${problem}` : ''}.`];
}

const LOST_FILES_STEP = `send the files in this directory, because ${FILE_SET_KEY} was deleted and no controller has restored it. The notify file, the git source, the keys and the registry logins are lost, unless this command's options provide them again`;

/** A controller restores a deleted file set at its next poll, after five seconds. */
const RESTORE_POLLS = 7;

/** @param table null if the cluster never had a controller */
async function readFileSet(bucket: AwsBucket, table: AwsTable | null, launcher: Launcher) {
  const { account, cluster, clock, signal, report } = launcher;
  for (let polls = 0; ; polls++) {
    const set = await bucketDestination(bucket, clock).read();
    if (set || !table || polls === RESTORE_POLLS) return set;
    if (!(await readControllerState(table, cluster, account.now)).leader) return null;
    report(`waiting for the controller to restore ${FILE_SET_KEY}`);
    await clock.sleep(POLL_MS, signal);
  }
}

/** Whether someone deleted the controller's group, or scaled it to zero. Two reads must agree. */
async function hasNoControllerGroup({ account, cluster, clock, signal }: Launcher): Promise<boolean> {
  const isMissing = async () => !(await account.groups([controllerStack(cluster)])).some(({ desired }) => desired > 0);
  return (await isMissing()) && clock.sleep(POLL_MS, signal).then(isMissing);
}

/** The spec in a text that may not have been saved. */
export function locate({ name, path, shown }: SpecDraft, text: string): LocatedSpec {
  const file = { path, shown, text, ...parseFile(shown, text) };
  const document = file.documents.find((each) => each.name === name);
  if (!document) throw new Error(`${shown} has no spec of ${name}`);
  return { file, document };
}

async function findVersion({ archives, work }: LaunchRequest, { target, image }: Platform, launcher: Launcher) {
  const { account, report, signal } = launcher;
  return {
    image: await account.parameter(image),
    release: await findRelease({ target, archives, work, signal, onProgress: report }),
  };
}

function accountSteps(stack: AwsStack | null, table: string): readonly string[] {
  if (!isCreated(stack))
    return [
      `create the stack ${ACCOUNT_STACK}, which all clusters share: the DynamoDB table ${table} and IAM policies`,
    ];
  return accountVersionOf(stack) < ACCOUNT_VERSION
    ? [
        `update the IAM policies in the stack ${ACCOUNT_STACK} to version ${ACCOUNT_VERSION}, with its current parameters`,
      ]
    : [];
}

function upgradeStep({ parameters }: AwsStack, { release, image }: NonNullable<LaunchPlan['version']>): string | null {
  const running = versionOfRelease(parameters.Release ?? '');
  const isOlder = compareVersions(release.version, running) < 0;
  const direction = isOlder ? ', which is a downgrade' : '';
  const changes = [
    ...(parameters.Release === release.id ? [] : [`skep ${parameters.Release} → ${release.id}${direction}`]),
    ...(parameters.ImageId === image ? [] : [`image ${parameters.ImageId} → ${image}`]),
  ];
  return changes.length === 0 ? null : `replace the controller's instance (${changes.join(', ')}); no node is replaced`;
}

/** @param record the text of the cluster's record, whose spec is the one that the nodes run */
function assertCompatible(
  { version }: SkepRelease,
  installed: string | null,
  record: string | null,
  local: ClusterSpec,
  ownVersion: string,
) {
  if (installed !== null && isNewerMinor(versionOfRelease(installed), version))
    throw new CliError(
      `The controller runs skep ${versionOfRelease(installed)}, and skep ${version} cannot use the state that it wrote. Use skep ${minorOf(installed)} or later.`,
    );
  const agent = agentVersionOf(record === null ? local : (JSON.parse(record) as { spec: ClusterSpec }).spec);
  const newest = agent && newestControllerFor(agent, minorOf(ownVersion));
  if (newest && isNewerMinor(version, newest))
    throw new CliError(
      `The nodes run the agent of skep ${agent}, which is known to work only with controllers up to ${newest}. Install skep ${newest} first, and then run the command that it prints, which upgrades the agents by replacing the nodes one at a time.`,
    );
}
