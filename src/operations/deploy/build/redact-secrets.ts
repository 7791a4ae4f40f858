import type { DeployContext } from '../deploy-context.ts';
import { createRedactor, secretValuesOf } from '../redaction.ts';
import { type ResolvedBuild, readIfPresent } from './build-sections.ts';

/** A `RUN` step may print a build secret, and BuildKit passes its output on. Without secrets, buildx keeps the terminal. */
export function withRedactedSecrets(builds: readonly ResolvedBuild[], context: DeployContext): DeployContext {
  const secrets = builds.flatMap((build) => build.secrets);
  if (secrets.length === 0) return context;
  const { conceal, redact } = createRedactor();
  for (const secret of secrets)
    conceal(
      'file' in secret
        ? secretValuesOf(secret.file, { role: 'secret', bytes: readIfPresent(secret.file) ?? null })
        : { [secret.id]: secret.value },
    );
  return { ...context, stderr: { write: (text) => context.stderr.write(redact(text)), isTTY: false } };
}
