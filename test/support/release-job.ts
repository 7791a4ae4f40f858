import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/** The scripts of the release workflow for GitHub, in order. */
export function releaseJobSteps(): readonly string[] {
  const { jobs } = parse(readFileSync(new URL('../../manifests/ci/github-release.yml', import.meta.url), 'utf8'));
  return jobs.release.steps.flatMap(({ run }: { readonly run?: string }) => run ?? []);
}
