import { compareVersions } from '../../base/versions.ts';

/** Changes of Docker that affect running services, and that no check of a rollout notices. */
const CHANGES = [
  {
    since: '29.0.0',
    effect:
      'tasks get a soft limit of 1,024 open files, so a service with many connections can fail under load. Set ulimits for it first',
  },
  {
    since: '29.8.0',
    effect:
      'published ports also answer on IPv6, where rules in DOCKER-USER do not apply. Close private ports for IPv6 first',
  },
];

/** What changes for the services when engines with these versions are upgraded to the declared one. */
export function describeEngineChanges(running: readonly string[], declared: string): readonly string[] {
  return CHANGES.filter(
    ({ since }) =>
      compareVersions(declared, since) >= 0 &&
      running.some((version) => version !== '' && compareVersions(version, since) < 0),
  ).map(({ effect }) => `with Docker ${declared}, ${effect}: see docs/guides/hosts.md#upgrade-to-docker-29`);
}
