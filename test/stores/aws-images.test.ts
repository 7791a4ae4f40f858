import process from 'node:process';
import { PutParameterCommand, SSMClient } from '@aws-sdk/client-ssm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { ok } from '../../src/base/result.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { createImages } from '../../src/providers/aws/ssm/images.ts';
import { type Aws, providerOn, refOf, see, settle, startAws } from '../support/aws/aws-provider.ts';

/** Images that a parameter of Systems Manager names, on moto. */
const { signal } = new AbortController();
const NAME = '/ours/image';
const SET = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', AWS_REGION: 'us-east-1' };
let aws: Aws;
let ssm: SSMClient;

const before = { ...process.env };

beforeAll(async () => {
  aws = await startAws();
  Object.assign(process.env, SET, { AWS_ENDPOINT_URL_SSM: aws.url });
  ssm = new SSMClient({});
});
afterAll(async () => {
  ssm?.destroy();
  for (const key of [...Object.keys(SET), 'AWS_ENDPOINT_URL_SSM']) {
    if (before[key] === undefined) delete process.env[key];
    else process.env[key] = before[key];
  }
  await aws?.end();
});
const put = (Value: string) =>
  ssm.send(new PutParameterCommand({ Name: NAME, Value, Type: 'String', Overwrite: true }));

describe('an image from an SSM parameter', () => {
  it('is looked up once an hour', async () => {
    let now = 0;
    const images = createImages({ clock: { ...systemClock, monotonic: () => now } });
    await put('ami-12c6146b');
    expect(await images.named(NAME, signal)).toEqual(ok('ami-12c6146b'));
    await put('ami-000c540e28953ace2');
    expect(await images.named(NAME, signal)).toEqual(ok('ami-12c6146b'));
    now = 3_600_000;
    expect(await images.named(NAME, signal)).toEqual(ok('ami-000c540e28953ace2'));
    images.close();
  });

  it('is rejected if the parameter does not exist or does not name an image', async () => {
    const images = createImages({ clock: systemClock });
    await put('hello');
    for (const name of [NAME, '/ours/nothing'])
      expect(await images.named(name, signal)).toMatchObject({ ok: false, problem: { kind: 'refused' } });
    images.close();
  });

  it('is used for machines, and stays pinned when the parameter names a newer one', async () => {
    const cluster = 'i1' as ClusterName;
    const image = async (images: Readonly<Record<string, string>>) => {
      const named = createImages({ clock: systemClock });
      const subject = providerOn(aws, 'me', named);
      const at = { ...refOf(cluster, { aws: { image: { ssm: NAME } } }), images };
      const { shared } = await settle(subject, at);
      named.close();
      const template = await aws.ec2({
        Action: 'DescribeLaunchTemplateVersions',
        LaunchTemplateName: `skep-${cluster}-Pool-web`,
      });
      return [shared.images[NAME], [...new Set(template.match(/ami-[0-9a-f]+/g))]];
    };
    await put('ami-12c6146b');
    expect(await image({})).toEqual(['ami-12c6146b', ['ami-12c6146b']]);
    await put('ami-000c540e28953ace2');
    expect(await image({ [NAME]: 'ami-12c6146b' })).toEqual(['ami-000c540e28953ace2', ['ami-12c6146b']]);
  });

  it('holds the pools of a cluster if it cannot be resolved', async () => {
    await put('hello');
    const named = createImages({ clock: systemClock });
    const subject = providerOn(aws, 'me', named);
    const at = refOf('i2' as ClusterName, { aws: { image: { ssm: NAME } } });
    expect(await subject.infrastructure.ensure(at, { forwardTo: [] }, signal)).toEqual({ ok: true });
    const { shared } = await see(subject, at);
    expect(shared.stuck?.why).toContain('does not name an image');
    expect(shared.leftovers).toBe(1);
    named.close();
  });
});
