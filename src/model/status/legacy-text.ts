/**
 * Released versions recorded some facts only in the text of their status files and events. This module
 * parses that text, as a fallback for files that lack the typed field. The patterns are frozen: they must
 * not follow later changes of wording.
 */

/** Replaced by `summary`. */
export const withoutLegacyTimes = (because: string): string =>
  because.replace(/; (not Ready since|looks again) .*$/s, '');

/** Replaced by `released`. */
export const isLegacyRelease = (because: string): boolean => because.startsWith('given back');

/** Replaced by `holds[].isReleasing`. */
export const isLegacyReleasePause = (reason: string): boolean => reason.startsWith('paused by skep release');

/** Replaced by `holds[].toKeep`. */
export const withoutLegacyDeleteAdvice = (release: string): string =>
  release.replace(/; or (delete the cluster|take the swarm back as it is)\b.*$/s, '');

/** Replaced by `lastFailure.problem`. */
export const isLegacyNoLeader = (lastProblem: string): boolean => lastProblem.startsWith('the swarm has no leader');

/** Replaced by `jobs[].skipped`. */
export const legacySkippedRuns = (because: string): string => because.split('; ')[0] ?? because;

/** Replaced by `OBSERVATION_ONLY_REASON`. */
export const LEGACY_OBSERVATION_ONLY_REASON = 'something was learnt';

/** Replaced by `stacks[].isRetryable`. Returns the command. */
export const legacyRetryAdvice = (because: string): string | undefined => /skep retry [\w-]+/.exec(because)?.[0];

/** Replaced by `refusedService` in the record of a deployment's check. */
export const legacyRefusedService = (refusal: string): string | undefined =>
  /^no node can run the image of (\S+): /.exec(refusal)?.[1];

/** The advice after a denied pull, which was stored with a placeholder in place of the cluster's name. */
export const withNameInLegacyRetry = (text: string, cluster: string): string =>
  text.replaceAll('then skep retry NAME --stack ', `then skep retry ${cluster} --stack `);

/** Replaced by `isEmptyStart` in the record of a deployment's check. */
export const isLegacyEmptyStart = (refusal: string): boolean =>
  refusal.startsWith('the stack would start without the data of ');

/** Replaced by `deployments[].cause`. */
export const legacyDeploymentCause = (message: string): string => message.split('; ')[0] ?? message;
