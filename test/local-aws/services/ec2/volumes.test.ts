import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../../src/base/clock.ts';
import type { Engine, EngineCall } from '../../../../src/docker/engine.ts';
import { EngineError } from '../../../../src/docker/engine-error.ts';
import { createAttachments } from '../../../../src/local-aws/services/ec2/attachments.ts';
import { createAttachVolume, volumeHandlers } from '../../../../src/local-aws/services/ec2/volumes.ts';
import type { HandlerOperation } from '../../../../src/local-aws/template/handler.ts';
import type { StackResource } from '../../../../src/local-aws/template/stack.ts';

const context = { stack: 'shop', stackId: 'arn:shop', region: 'eu-west-1', account: '123456789012' };
const { signal } = new AbortController();

/** An engine with one volume and one instance. What holds the volume says `lines`, one at each question, and runs until the last. */
function makersOver(lines: readonly string[]) {
  const asked: string[] = [];
  const left = [...lines];
  const engine = {
    async call({ method, path, body }: EngineCall) {
      asked.push(`${method} ${path}`);
      if (/vol-9|i-9/.test(path)) throw new EngineError(404, 'no such thing');
      if (path === '/containers/create') asked.push(JSON.stringify(body));
      if (path.endsWith('/logs')) return Buffer.from(`\x01\0\0\0\0\0\0\x09${left.shift()}\n`);
      if (path.endsWith('/json')) return { Config: { Image: 'my/node:1' }, State: { Running: left.length > 1 } };
      return {};
    },
  } as unknown as Engine;
  const attachments = createAttachments({
    ...{ engine, clock: systemClock, labelsOf: (instance) => ({ instance }) },
    run: async (_name, make) => make({ Privileged: true }),
  });
  const volume = { definition: { properties: { Size: '8' } } } as unknown as StackResource;
  const makers = volumeHandlers(
    engine,
    createAttachVolume(engine, attachments),
    attachments,
    () => (ref) => (ref === 'vol-1' ? volume : undefined),
  );
  const ask = (act: HandlerOperation, type: string, properties: object = {}) => {
    const resource = {
      type,
      returnValues: { ref: 'it', attributes: {} },
      definition: { properties },
    } as unknown as StackResource;
    return makers[type]?.[act](resource, signal, context);
  };
  return { ask, asked };
}

describe('a volume', () => {
  const ATTACHMENT = 'AWS::EC2::VolumeAttachment';
  const properties = { Device: '/dev/sdf', InstanceId: 'i-1', VolumeId: 'vol-1' };

  it('is attached once its disk exists', async () => {
    const { ask, asked } = makersOver(['', 'attached', 'never']);
    expect(await ask('create', ATTACHMENT, properties)).toEqual({ ok: true, value: {} });
    expect(asked.join('\n')).toMatch(/"\/volume\/disk","8","f".*"PidMode":"container:i-1".*"Source":"vol-1"/);
  });

  it("fails to attach if its container exits, and reports the container's error", async () => {
    const { ask } = makersOver(['', 'it is on the moon']);
    expect(await ask('create', ATTACHMENT, properties)).toEqual({ ok: false, problem: 'it is on the moon' });
  });

  it.each([
    [{ Device: '/dev/sda1' }, "invalid device name '/dev/sda1': use one such as /dev/sdf"],
    [{ VolumeId: 'vol-9' }, "volume 'vol-9' does not exist"],
    // Docker has one with this name, and it is somebody else's.
    [{ VolumeId: 'postgres' }, "volume 'postgres' does not exist"],
    [{ InstanceId: 'i-9' }, 'i-9 no longer exists'],
  ])('is not attached for %j, and nothing is created in Docker', async (wrong, problem) => {
    const { ask, asked } = makersOver([]);
    expect(await ask('create', ATTACHMENT, { ...properties, ...wrong })).toEqual({ ok: false, problem });
    expect(asked.filter((each) => each.startsWith('POST'))).toEqual([]);
  });

  it('releases its device names before another disk can use them', async () => {
    const { ask, asked } = makersOver([]);
    expect(await ask('delete', ATTACHMENT)).toEqual({ ok: true, value: {} });
    expect(asked).toEqual(['POST /containers/it/stop', 'DELETE /containers/it']);
  });

  it("reports that a snapshot's content is missing", async () => {
    const { ask } = makersOver([]);
    const remark = 'snapshots are not emulated, so the volume is empty';
    expect(await ask('create', 'AWS::EC2::Volume', { SnapshotId: 'snap-1' })).toEqual({ ok: true, value: { remark } });
    expect(await ask('create', 'AWS::EC2::Volume', { Size: '8' })).toEqual({ ok: true, value: {} });
  });
});
