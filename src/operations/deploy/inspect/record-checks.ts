import { confirm } from '../../../base/confirm.ts';
import { overridesImageCheck } from '../../../compose/built-images.ts';
import { failedReleaseOf } from '../../../compose/failed-releases.ts';
import type { ProjectService } from '../../../compose/project/schema.ts';
import { withoutRoutedPorts } from '../../../compose/routed-ports.ts';
import type { ComposeService } from '../../../compose/stack-file.ts';
import { durationOf } from '../../../compose/translate/translation.ts';
import { isJob } from '../../../compose/translate/update-order.ts';
import type { ImageCheck } from '../../../model/cluster-spec/stacks-schema.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import type { InspectedImage, InspectedImages } from './built-image.ts';
import { mayBeRunning, proposedEntryOf, translateDraft, withFields } from './proposed-stack.ts';

/** Decides for which services the `HEALTHCHECK` of a built image counts, and records it as `imageChecks`. */

/**
 * A service whose image this run has not built keeps its check.
 * @param olderController its version, if it rejects the field
 * @returns `notes` for the plan: each new check, and each one that stays off
 */
export async function recordImageChecks(
  draft: DeployDraft,
  images: InspectedImages,
  olderController: string | null,
  context: DeployContext,
): Promise<{ readonly draft: DeployDraft; readonly notes: readonly string[] }> {
  const before = draft.project.existing?.imageChecks;
  const unchecked = translateDraft(draft, { imageChecks: {} }).file.services;
  const checks = new Map<string, ImageCheck>();
  const notes: string[] = [];
  for (const key of Object.keys(proposedEntryOf(draft).built ?? {})) {
    const image = images.get(key);
    const check = image ? checkOf(image) : before?.[key];
    if (!check || !isOwnCheck(key, unchecked[key] ?? {}, draft)) continue;
    if (before?.[key]) {
      checks.set(key, check);
      continue;
    }
    // Docker already runs the check of a service that others wait for, or that was written for a cluster.
    const isOff = unchecked[key]?.healthcheck?.disable === true;
    const obstacle =
      obstacleOf(key, draft, olderController) ?? (isOff ? await objectionTo(key, check, draft, context) : null);
    if (obstacle === null) checks.set(key, check);
    if (isOff) notes.push(...describeCheck(key, check, obstacle, draft));
  }
  const isListed = before !== undefined || checks.size > 0;
  return { draft: isListed ? withFields(draft, { imageChecks: Object.fromEntries(checks) }) : draft, notes };
}

function checkOf({ Config }: InspectedImage): ImageCheck | undefined {
  const { Test: test = [], Interval, Timeout, StartPeriod, Retries } = Config?.Healthcheck ?? {};
  if (test.length < 2) return undefined;
  const textOf = (nanoseconds: number) => durationOf(nanoseconds / 1e6);
  return {
    test: [...test],
    ...(Interval && { interval: textOf(Interval) }),
    ...(Timeout && { timeout: textOf(Timeout) }),
    ...(StartPeriod && { startPeriod: textOf(StartPeriod) }),
    ...(Retries && { retries: Retries }),
  };
}

/** A worker inherits the HTTP check of its web server's image. It would never pass, and Swarm would kill it. */
function isOwnCheck(key: string, translated: ComposeService, draft: DeployDraft): boolean {
  const service: ProjectService = draft.loaded.services.get(key)?.value ?? {};
  if (isJob(translated) || overridesImageCheck(service)) return false;
  const isRouted = proposedEntryOf(draft).routes?.some((route) => route.service === key);
  const hasPorts = [service.ports, service.expose].some((ports) => Array.isArray(ports) && ports.length > 0);
  return isRouted || hasPorts || (!service.command && !service.entrypoint);
}

const hasNewImage = (key: string, draft: DeployDraft): boolean =>
  proposedEntryOf(draft).built?.[key] !== draft.project.existing?.built?.[key];

/** Why the check cannot be recorded in this run. Completes "is off". */
function obstacleOf(key: string, draft: DeployDraft, olderController: string | null): string | null {
  const { edition = 1 } = proposedEntryOf(draft);
  if (edition < 2) return 'until the stack has edition 2';
  if (olderController !== null)
    return `until every controller of ${draft.request.cluster} has run skep 0.10 for ten minutes`;
  return !hasNewImage(key, draft) && mayBeRunning(draft, key)
    ? 'until its next image, because a new check restarts it'
    : null;
}

/** A check that has always failed unnoticed would take a running service down, unless its release is withdrawn. */
async function objectionTo(key: string, check: ImageCheck, draft: DeployDraft, context: DeployContext) {
  if (!mayBeRunning(draft, key)) return null;
  const entry = proposedEntryOf(draft);
  const { file } = translateDraft(draft, { imageChecks: { ...entry.imageChecks, [key]: check } });
  if (file.services[key]?.healthcheck?.disable) return null;
  const { outcome, job, unless } = failedReleaseOf(key, withoutRoutedPorts(file, entry), entry).early;
  // A job makes a restart safe only in a release that runs it.
  if (outcome !== 'Down' && unless === undefined && (job === undefined || hasNewImage(job, draft))) return null;
  const question = `The image of ${key} has a HEALTHCHECK, which has been off so far: ${commandOf(check)}\nIf it fails, ${key} ${outcome === 'Down' ? 'is' : 'may be'} down until you roll back. Turn it on?`;
  const answer = draft.request.isPrompted ? await confirm(context, question) : null;
  return answer === 'confirmed'
    ? null
    : `because a release that fails it ${outcome === 'Down' ? 'would' : 'may'} stay down. To turn it on, release without --yes, or copy it to healthcheck. To leave it off, set healthcheck.disable: true`;
}

const commandOf = ({ test }: ImageCheck): string => test.slice(1).join(' ').replace(/\s+/g, ' ');

function describeCheck(key: string, check: ImageCheck, obstacle: string | null, draft: DeployDraft): readonly string[] {
  if (obstacle !== null) return [`${key}: the HEALTHCHECK of its image is off ${obstacle}`];
  // The translation warns about a check that it disables.
  if (translateDraft(draft, { imageChecks: { [key]: check } }).file.services[key]?.healthcheck?.disable) return [];
  return [`${key}: a release must now pass the HEALTHCHECK of its image: ${commandOf(check)}`];
}
