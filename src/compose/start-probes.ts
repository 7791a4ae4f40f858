import { join } from 'node:path';
import { parseJson } from '../base/parse-json.ts';
import { START_INTERVAL_MAJOR, type StartProbes, startProbesSchema } from '../model/start-probes.ts';
import type { Project } from './project/load-project.ts';
import type { Reader } from './project/reader.ts';
import type { StackFile } from './stack-file.ts';
import { compact, durationOf } from './translate/translation.ts';

/** Reads and applies a stack's `StartProbes`. Pure. */

/** Where the copy of a project has them. A release has them in its entry. */
export const startProbesPathOf = ({ directory }: Project): string => join(directory, '.skep-probes.json');

/** A damaged file is an error, because ignoring it would restart services. */
export function readStartProbes(project: Project, reader: Reader): StartProbes {
  const path = startProbesPathOf(project);
  if (reader.entry(path).kind !== 'file') return {};
  const probes = parseJson(startProbesSchema, String(reader.file(path, 'content', '')));
  if (!probes)
    reader.errors.add(`${reader.show(path)}:1:1: the file is damaged: restore it, or deploy the project again`);
  return probes ?? {};
}

export function withStartProbes(file: StackFile, project: Project, probes: StartProbes): StackFile {
  const services = Object.entries(file.services).map(([key, service]) => {
    const { healthcheck } = service;
    const probe = Object.hasOwn(probes, key) ? probes[key] : undefined;
    if (!probe || !healthcheck || healthcheck.disable) return [key, service];
    const timing = compact({
      start_period: healthcheck.start_period ?? durationOf(probe.periodMs),
      start_interval: durationOf(project.services.get(key)?.value.healthcheck?.start_interval ?? probe.intervalMs),
    });
    return [key, { ...service, healthcheck: { ...healthcheck, ...timing } }];
  });
  return { ...file, services: Object.fromEntries(services) };
}

/** An older client rejects a file with `start_interval`. Without it, a stack still deploys, and its tasks start more slowly. */
export function fileForClient(file: StackFile, clientMajor: number): StackFile {
  if (clientMajor >= START_INTERVAL_MAJOR) return file;
  const services = Object.entries(file.services).map(([key, service]) => {
    const { start_interval: interval, ...healthcheck } = service.healthcheck ?? {};
    return [key, interval === undefined ? service : { ...service, healthcheck }];
  });
  return { ...file, services: Object.fromEntries(services) };
}
