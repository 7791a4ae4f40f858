import { fail, ok, type Result } from '../../../base/result.ts';
import { ignoreStatus } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import { noUpdate, type ResourceHandlers } from '../../template/handler.ts';
import { type Json, textAt } from '../../template/json.ts';
import type { StackContext } from '../../template/resource-type.ts';
import type { HandlerResult } from '../../template/stack.ts';
import type { Attachments } from './attachments.ts';
import { deviceSuffixOf } from './disks.ts';
import type { ResourceLookup } from './instance-spec.ts';
import { withoutAttributes, withProblemMessage } from './instances.ts';
import { isGone } from './is-gone.ts';

/**
 * Attaches a volume to an instance.
 *
 * @param name unique, and stable across retries
 * @param disk has `Device` and `VolumeId`
 */
export type AttachVolume = (
  name: string,
  instance: string,
  disk: Json,
  find: ResourceLookup,
  signal: AbortSignal,
) => Promise<Result<HandlerResult, string>>;

export function createAttachVolume(engine: Engine, attachments: Pick<Attachments, 'attach'>): AttachVolume {
  /** Check first, because Docker would silently create a missing volume. */
  async function volumeExists(volume: string, signal: AbortSignal): Promise<boolean> {
    if (!/^vol-\w+$/.test(volume)) return false;
    const call = { method: 'GET', path: `/volumes/${volume}` } as const;
    return (await engine.call(call, signal).catch(ignoreStatus(404))) !== undefined;
  }

  return async (name, instance, disk, find, signal) => {
    const device = textAt(disk, 'Device');
    const volume = textAt(disk, 'VolumeId');
    const deviceSuffix = deviceSuffixOf(device);
    if (deviceSuffix === null) return fail(`invalid device name '${device}': use one such as /dev/sdf`);
    const gib = Number(textAt(find(volume)?.definition.properties, 'Size'));
    const attached = { instance, volume, deviceSuffix, gib };
    const result = await tryEngineCall(instance, signal, async () =>
      (await volumeExists(volume, signal))
        ? attachments.attach(name, attached, signal)
        : `volume '${volume}' does not exist`,
    );
    if (!result.ok) return withProblemMessage(result);
    return result.value === null ? ok({}) : fail(result.value);
  };
}

/** An EBS volume is a Docker volume with the same name. */
export function volumeHandlers(
  engine: Engine,
  attach: AttachVolume,
  { detach }: Pick<Attachments, 'detach'>,
  findIn: (context: StackContext) => ResourceLookup,
): ResourceHandlers {
  return {
    'AWS::EC2::Volume': {
      async create({ returnValues: { ref: Name }, definition: { properties } }, signal) {
        const call = { method: 'POST', path: '/volumes/create', body: { Name } } as const;
        const created = withProblemMessage(await tryEngineCall(Name, signal, () => engine.call(call, signal)));
        if (!created.ok) return created;
        const isCopy = textAt(properties, 'SnapshotId') !== '';
        return ok(isCopy ? { remark: 'snapshots are not emulated, so the volume is empty' } : {});
      },
      // The size is applied when the volume is attached.
      update: noUpdate,
      isGone: ({ returnValues: { ref } }, signal) => isGone(engine, `/volumes/${ref}`, signal),
      async delete({ returnValues: { ref } }, signal) {
        const call = { method: 'DELETE', path: `/volumes/${ref}` } as const;
        return withoutAttributes(
          withProblemMessage(
            await tryEngineCall(ref, signal, () => engine.call(call, signal).catch(ignoreStatus(404))),
          ),
        );
      },
    },
    'AWS::EC2::VolumeAttachment': {
      create: ({ returnValues: { ref }, definition: { properties } }, signal, context) =>
        attach(ref, textAt(properties, 'InstanceId'), properties, findIn(context), signal),
      update: noUpdate,
      delete: async ({ returnValues: { ref } }, signal) =>
        withoutAttributes(withProblemMessage(await tryEngineCall(ref, signal, () => detach(ref, signal)))),
    },
  };
}
