import { gunzipSync, gzipSync } from 'node:zlib';
import type { RenderedStack } from '../../compose/render.ts';
import { declaredStorageOf } from '../../compose/service-data.ts';
import type { StackFile } from '../../compose/stack-file.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import type { StackStep } from '../../model/step.ts';

/**
 * The copy of a healthy deployment that a rollback deploys instead of the stack's files. It has the services' variables,
 * as the services' own specs do, so it is stored in the swarm and never on the record. It has no value that those
 * specs lack: it refers to configs and secrets by name. Pure.
 */

const FORMAT = 1;

type SavedRelease = Pick<RenderedStack, 'file' | 'desired' | 'specs'>;

/** The name of the Docker config. It has at most 62 of the 64 characters that Docker allows. */
export const releaseNameOf = (stack: string, hash: string): string => `skep-${stack}-${hash}`;

/** In edition 2, a service may later be withdrawn to its version in a deployment that never became healthy as a whole. */
export const isSavedFirst = (
  { stack, services, release }: Extract<StackStep, { kind: 'deploy' }>,
  { spec }: ClusterSpec,
) =>
  release === undefined && services.length > 0 && (spec.stacks?.find(({ name }) => name === stack)?.edition ?? 1) >= 2;

/** Returns base64, as the Engine API has a config's data. */
export function encodeRelease(stack: string, { file, desired, specs }: RenderedStack): string {
  const release = { format: FORMAT, file: withExistingContent(stack, withoutIgnoredFields(file)), desired, specs };
  return gzipSync(JSON.stringify(release)).toString('base64');
}

/** Returns null if the data is damaged, or has the format of a later version. */
export function decodeRelease(stack: string, data: string): SavedRelease | null {
  try {
    const text = gunzipSync(Buffer.from(data, 'base64')).toString();
    const { format, ...release } = JSON.parse(text) as SavedRelease & { readonly format: number };
    // Whatever the swarm returns, a rollback reads no file on the controller's host.
    if (format !== FORMAT) return null;
    return { ...release, file: withExistingContent(stack, release.file), desired: withStorage(stack, release) };
  } catch {
    return null;
  }
}

/** skep 0.7 did not save what the services store. */
function withStorage(stack: string, { file, desired }: SavedRelease): SavedRelease['desired'] {
  const services = desired.services.map((service) => {
    const written = file.services[composeKeyOf(service.name, stack)] ?? {};
    // Earlier versions saved fewer facts, or none.
    const derived = declaredStorageOf(stack, written, file.volumes);
    const storage = derived && { ...derived, ...service.storage };
    return { ...service, ...(storage && { storage }) };
  });
  return { ...desired, services };
}

/** Docker never sends these to the swarm, and they may have secrets: build arguments, and extension fields. */
function withoutIgnoredFields({
  services,
  networks = {},
  volumes = {},
  configs = {},
  secrets = {},
}: StackFile): StackFile {
  const sentFieldsOf = (service: object) =>
    Object.fromEntries(Object.entries(service).filter(([field]) => field !== 'build' && !field.startsWith('x-')));
  const entries = Object.entries(services).map(([key, service]) => [key, sentFieldsOf(service)]);
  return { services: Object.fromEntries(entries), networks, volumes, configs, secrets };
}

function withExistingContent(stack: string, file: StackFile): StackFile {
  const asExternal = (resources: StackFile['configs'] = {}) =>
    Object.fromEntries(
      Object.entries(resources).map(([key, { name, external }]) => [
        key,
        { name: name ?? (external ? key : `${stack}_${key}`), external: true },
      ]),
    );
  return { ...file, configs: asExternal(file.configs), secrets: asExternal(file.secrets) };
}
