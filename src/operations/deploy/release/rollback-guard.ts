import { relative, resolve } from 'node:path';
import { CliError } from '../../../base/exit.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import { SKEP } from '../../../model/commands.ts';
import { withoutDigest } from '../../../model/image-reference.ts';
import { earlierSecretsOf } from '../../../model/stack-source.ts';
import type { ServiceStep } from '../../../model/status/rollback-status.ts';
import { isSameImage } from '../../../report/services.ts';
import { dayAndTime } from '../../../report/time.ts';
import type { DeployDraft, DeployPlan } from '../deploy-plan.ts';
import { observedRecord } from '../observed-stack.ts';
import { valuesIn } from './env-edit.ts';

/**
 * A rollback changes the services, but not the stored release. These checks keep the next release from bringing back
 * its secrets or images unasked. Pure.
 */

type Status = DeployDraft['status'];

/** Undefined during a withdrawal: any new files retry that version, and the controller withdraws it again if it fails. */
export function rollbackOf(stack: string, status: Status) {
  const { rollback, isRetryable } = status?.status.stacks?.find(({ name }) => name === stack) ?? {};
  const record = observedRecord(status);
  const recorded = record?.deployments?.[stack]?.rollback;
  // The status has no rollback while an edit of the entry is held, and the observation precedes the latest request.
  if (recorded && !recorded.withdraws) return { to: rollback?.to ?? recorded.to, cancelSteps: rollback?.cancelSteps };
  return rollback?.by === null && (isRetryable || record) ? undefined : rollback;
}

/** The hashes to which the stack can be rolled back, now or after this release. */
export function earlierDeploymentsOf({ project, status, previous, rendered }: DeployPlan): readonly string[] {
  const { hash, rollbackTargets = [] } = status?.status.stacks?.find(({ name }) => name === project.name) ?? {};
  const record = observedRecord(status)?.deployments?.[project.name];
  const recorded = [record, ...(record?.releases ?? []), ...(record?.olderReleases ?? [])].map((one) => one?.hash);
  const all = [hash, previous?.desired.hash, ...rollbackTargets.map(({ id }) => id), ...recorded];
  return [...new Set(all)].flatMap((one) => (one && one !== rendered.desired.hash ? one : []));
}

/** Throws if the run would end a rollback with images or secrets that the operator has not chosen. */
export function assertKeepsRollback(draft: DeployDraft): void {
  const { request, project, builds, status } = draft;
  const rollback = rollbackOf(project.name, status);
  const keepsImages = builds.targets.length === 0 && Object.keys(builds.built).length > 0;
  if (!rollback && (keepsImages || request.buildMode === 'none')) assertKeepsWithdrawal(draft);
  if (!rollback) return;
  if (keepsImages && (rollback.cancelSteps?.some(changesImage) ?? true))
    throw new CliError(
      `Stack ${project.name} is rolled back, so a run that builds nothing would bring back the newer images. Run it without --no-build, or end the rollback first: ${SKEP.rollback(request.cluster, project.name, { cancel: true })}\nNothing was written.`,
    );
  const undone = undoneSecretsOf(draft, rollback.to ?? '');
  if (undone.length === 0) return;
  throw new CliError(
    [
      `Stack ${project.name} is rolled back, and this release would bring back these changes of its secrets:`,
      ...undone.map(({ change }) => `  ${change}`),
      `Name the values that you want, whether old or new: add ${[...new Set(undone.map(({ option }) => option))].join(' ')}`,
      `To get both versions: ${SKEP.saveSecrets(request.cluster, project.name)}`,
      'Nothing was written.',
    ].join('\n'),
  );
}

/** The services that have left a failed image, which is `to`. */
export function withdrawnImagesOf(stack: string, status: Status): readonly ServiceStep[] {
  const { cancelSteps = [] } = status?.status.stacks?.find(({ name }) => name === stack)?.rollback ?? {};
  return cancelSteps.filter((step) => step.hasFailed && changesImage(step));
}

/** After a secret has changed, the controller could not withdraw the image again. Adding a missing secret is harmless. */
function assertKeepsWithdrawal(draft: DeployDraft): void {
  const withdrawn = withdrawnImagesOf(draft.project.name, draft.status).map(({ service }) => service);
  if (withdrawn.length > 0 && replacesSecret(draft))
    throw new CliError(
      `This run builds nothing, so it would bring back the withdrawn image of ${withdrawn.join(', ')}. It also replaces a secret, so skep could not withdraw that image again. Correct or revert the release, and run this command without --no-build.\nNothing was written.`,
    );
}

/** Whether the run sends a file that production already has, or a variable that has a value there. */
function replacesSecret({ release, running }: DeployDraft): boolean {
  if (!release || !running) return false;
  return [...release.chosen, ...release.sentFiles].some(({ path, variables }) => {
    const stored = running.source.files[relative(running.directory, path)];
    if (stored === undefined) return false;
    return variables.length === 0 || variables.some((name) => valuesIn(Buffer.from(stored, 'base64'))?.[name]);
  });
}

const changesImage = ({ action, from, to }: ServiceStep): boolean =>
  action !== 'remove' &&
  !(from && to && (from === to || (to === withoutDigest(to) && isSameImage(withoutDigest(from), to))));

/** The values of the deployment `target` that the stored release has replaced or removed, and this run does not choose. */
function undoneSecretsOf({ release, running, project }: DeployDraft, target: string) {
  if (!release || !running) return [];
  const { replaced = [], files, secrets = [] } = running.source;
  return earlierSecretsOf(running.source, target).flatMap((old) => {
    const key = old.path;
    const all = replaced.filter(({ path }) => path === key);
    const path = resolve(running.directory, key);
    const chosen = release.chosen.filter((one) => one.path === path);
    const current = files[key];
    const last = all.at(-1) ?? old;
    if (chosen.some(({ variables }) => variables.length === 0)) return [];
    // It was handed to git, so the commit chooses its content.
    if (current !== undefined && !secrets.includes(key)) return [];

    const file = relative(project.home, path);
    const describe = (subject: string, isRemoved: boolean, { by, at } = last): string =>
      `${subject}, ${isRemoved ? 'removed' : 'changed'} by ${by}, ${dayAndTime(at)}`;
    function valuesOf(content = '') {
      const bytes = Buffer.from(content, 'base64');
      return running?.files.get(path)?.role === 'env' && !isSopsEncrypted(bytes) ? valuesIn(bytes) : null;
    }
    const [before, after] = [old.content, current].map(valuesOf);
    if (!before || !after) {
      const isRemoved = current === undefined;
      return { change: describe(file, isRemoved), option: `--secret ${file}${isRemoved ? ' --force' : ''}` };
    }
    const names = Object.keys(before).filter(
      (name) => before[name] !== after[name] && !chosen.some(({ variables }) => variables.includes(name)),
    );
    // `--secret VARIABLE` can neither remove a variable nor empty it.
    const needsFile = names.some((name) => !before[name] || !after[name]);
    return names.map((name) => ({
      change: describe(
        `${name} in ${file}`,
        after[name] === undefined,
        all.findLast(({ content }) => valuesOf(content)?.[name] !== after[name]),
      ),
      option: `--secret ${needsFile ? file : `${file}:${name}`}`,
    }));
  });
}
