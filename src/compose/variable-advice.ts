/**
 * Where to set a variable that a Compose file needs. The value may be a secret, which must not go into a tracked file.
 * @param env the stack's env file
 * @param isTracked git is known to track the file's plain text, as Symfony projects do with their defaults
 */
export function variableAdviceOf(env: string | null, isTracked = false): string {
  if (isTracked)
    return `git tracks ${env}, so put no secret there: set it in a copy that git ignores, and name that copy with --env`;
  const place = env ?? ".env, or in another file that the stack's env names";
  return `set it in ${place} (a secret only if that file is ignored by git, or encrypted)`;
}

/** A released stack reads production's env file, so an edit of the local one may not reach it. */
export const RELEASED_VARIABLE_ADVICE =
  'send it with --secret VARIABLE, which takes its value from the shell or a prompt';
