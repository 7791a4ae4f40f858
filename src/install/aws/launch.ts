import { CliError } from '../../base/exit.ts';
import { isNewerMinor } from '../../base/versions.ts';
import { type ControllerOutputs, controllerStack } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { headOf } from '../../model/installed/file-set.ts';
import {
  collectClusterFiles,
  describeChanges,
  filterFiles,
  isProjectPath,
} from '../../spec-files/delivery/cluster-files.ts';
import type { FileDestination } from '../../spec-files/delivery/destination.ts';
import { rememberPush } from '../../spec-files/delivery/last-push.ts';
import { planFiles, publishPlannedFiles } from '../../spec-files/delivery/plan-files.ts';
import { writeEditorSchema } from '../../spec-files/editor-schema.ts';
import { saveSpec } from '../../spec-files/save-spec.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { versionOfRelease } from '../managers/release-source.ts';
import { bucketDestination } from './bucket-files.ts';
import { completeDraft } from './launch-spec.ts';
import { type Launcher, missingStackError, outputsOf } from './launcher.ts';
import { type LaunchPlan, locate } from './plan-launch.ts';
import { completeImport, importRemains, isOnlyImported } from './rebuild-stack.ts';
import { uploadRelease } from './releases.ts';
import { ensureAccountStack, ensureStack, requireOutputs, settle, templateOf } from './stacks.ts';
import { awaitLeader, startController, watchLaunch } from './start-controller.ts';
import { forgetRegion, rememberRegion } from './unfinished.ts';

export interface Launched {
  readonly spec: ClusterSpec;
  readonly outputs: ControllerOutputs;
  /** The ID of the controller's release. */
  readonly release: string;
  /** The value of `spec.aws.agent` that matches the controller. */
  readonly agent: { readonly source: string; readonly sha256: string };
}

/** Carries out a plan, and resolves once the controller runs with its files. Every step is safe to repeat. */
export async function launch(plan: LaunchPlan, launcher: Launcher): Promise<Launched> {
  const { account, cluster, paths, clock, by, report } = launcher;
  const { request, version, platform, zones, tags } = plan;
  if (!('document' in request.spec)) await rememberRegion(cluster, account.region, paths);
  const { TableName = '', ControllerPolicy = '' } = await ensureAccountStack(plan.table, tags, launcher);
  // The template has three subnets. With fewer zones, the spec lists only the first of each zone.
  const Zones = zones ? [0, 1, 2].map((i) => zones[i % zones.length]).join(',') : '';
  const parameters = {
    ClusterName: cluster,
    TableName,
    ControllerPolicy,
    InstanceType: platform.controllerType,
    Zones,
  };
  const name = controllerStack(cluster);
  if (plan.remains) await importRemains(plan.remains, parameters, launcher);
  const found = await ensureStack(
    name,
    { template: templateOf('controller'), parameters: async () => parameters, tags },
    launcher,
  );
  const settled = found.outputs ? found : await settle(name, launcher, watchLaunch(launcher));
  if (settled === null) throw await missingStackError(launcher);
  const stack = isOnlyImported(settled) ? await completeImport(settled, launcher) : settled;
  requireOutputs(stack);
  const outputs = outputsOf(stack);
  if (outputs === null) throw new CliError(`The stack ${name} was not created by skep.`);
  const bucket = account.bucket(outputs.Bucket);
  const table = account.table(outputs.TableName);

  const { Release = '', ReleaseSha256 = '', ImageId = '' } = stack.parameters;
  const onUpload = (): void => report(`uploading skep ${version?.release.id}`);
  const wanted = version
    ? {
        Release: version.release.id,
        ReleaseSha256: await uploadRelease(bucket, version.release, onUpload),
        ImageId: version.image,
      }
    : { Release, ReleaseSha256, ImageId };
  const agent = { source: `${outputs.ReleasesUrl}/${wanted.Release}.tgz`, sha256: wanted.ReleaseSha256 };

  let located = request.spec;
  let planned = plan.files;
  if (!('document' in located)) {
    const zoneCount = stack.parameters.Zones ? new Set(stack.parameters.Zones.split(',')).size : undefined;
    const SubnetIds = outputs.SubnetIds.split(',').slice(0, zoneCount).join(',');
    // An older controller, from `--archive`, would reject the field.
    const accountId = isNewerMinor('0.8', versionOfRelease(wanted.Release)) ? null : await account.id();
    const provided = { region: account.region, accountId, image: platform.image, agent };
    const text = completeDraft(located, { ...provided, outputs: { ...outputs, SubnetIds } });
    await saveSpec({ ...located, before: null, after: text });
    await writeEditorSchema(paths);
    located = locate(located, text);
    planned = await planFiles({ located, pushed: null, settings: request.settings.files, git: null }, paths, launcher);
  }
  await forgetRegion(cluster, paths);

  // The files come first: to a controller, an empty directory looks like a removed spec.
  const destination = bucketDestination(bucket, clock);
  if (planned)
    await publishPlannedFiles(destination, { cluster, planned, isFirst: plan.isFirstPush, by }, paths, launcher);
  else if (plan.estimate !== null) await rememberIfOwn(located, destination, launcher);
  await startController({ wanted, lacksGroup: plan.lacksGroup }, table, launcher);
  const sequence = (await destination.read())?.sequence ?? 0;
  await awaitLeader(table, launcher, ({ files }) => files >= sequence);
  return { spec: located.document.spec as ClusterSpec, outputs, agent, release: wanted.Release };
}

/** An interrupted run may have published the files without recording that, and the next push would then be refused. */
async function rememberIfOwn(located: LocatedSpec, destination: FileDestination, { cluster, paths }: Launcher) {
  const set = await destination.read();
  if (!set?.pushed) return;
  const { files } = set.pushed;
  const { files: own } = collectClusterFiles(located, paths.specs, files);
  if (describeChanges(filterFiles(files, isProjectPath), own).length === 0)
    await rememberPush(cluster, { files, own, head: headOf(set) }, paths);
}
