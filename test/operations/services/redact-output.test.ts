// biome-ignore-all lint/suspicious/noTemplateCurlyInString: skep writes these in place of values
import { describe, expect, it } from 'vitest';
import type { CliContext } from '../../../src/cli/context.ts';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { redactOutput } from '../../../src/cli/services/redact-output.ts';
import { bucketDestination } from '../../../src/install/aws/bucket-files.ts';
import type { StackSource } from '../../../src/model/stack-source.ts';
import type { ServiceDetails } from '../../../src/operations/services/details.ts';
import type { AwsBucket } from '../../../src/providers/aws-account.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';
import { put } from '../../cli/support/status-builder.ts';
import { anInstanceSpec } from '../../support/aws/an-instance-spec.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { encrypted, useFakeSops } from '../../support/fake-sops.ts';

const COMPOSE = 'services: {web: {image: web, env_file: .env, volumes: ["./license:/license:ro"]}}';
const PATHS = { compose: ['stacks/shop/compose.yaml'], env: 'stacks/shop/.env' };
const LOGGED = 'swordfish1 swordfish2 swordfish3';
const REDACTED = '${KEY} ${KEY} ${license}';

function specWith(released: boolean, spec: object = { provider: 'simulated', managers: { count: 1 } }): string {
  const stacks = [{ name: 'shop', format: 'Compose', ...PATHS, released }];
  return JSON.stringify({ ...anInstanceSpec(), spec: { ...spec, stacks } });
}

/** @param isEncrypted the license is then in git, and no secret of the release */
function aRelease(isEncrypted = false): string {
  const contentOf = (text: string) => encodeFile(isEncrypted ? encrypted(text) : text);
  const files = { [PATHS.env]: contentOf('KEY=swordfish2\n'), 'stacks/shop/license': contentOf('swordfish3\n') };
  return JSON.stringify({
    ...{ format: 1, entry: PATHS, origin: {}, commit: null, imageCommits: {}, releasedBy: 'ana', releasedAt: 0 },
    files: { ...files, 'stacks/shop/compose.yaml': encodeFile(COMPOSE) },
    secrets: isEncrypted ? [PATHS.env] : Object.keys(files),
    replaced: [{ path: PATHS.env, content: contentOf('KEY=swordfish1\n'), at: 0, by: 'ana', deployments: [] }],
  } satisfies StackSource);
}

/** What a pipeline gets of the service's output, in a directory with these files. Null if it is omitted. */
async function outputWith(files: Readonly<Record<string, string>>, given: Partial<CliContext> = {}) {
  const { dir, context } = await createCliHarness(given);
  for (const [path, text] of Object.entries(files)) await put(dir, path, text);
  const service = { name: 'shop_web', stack: { name: 'shop' } } as ServiceDetails;
  const subject = { cluster: 'prod', service, paths: pathsOf({}, context) };
  return (await redactOutput({ lines: [], hint: null, healthCheckOutput: LOGGED }, subject, context)).healthCheckOutput;
}

describe("a task's output", () => {
  it("is redacted on a manager, also with a release's encrypted files, and omitted without their key", async () => {
    useFakeSops();
    const files = {
      'files/current/project/prod.yaml': specWith(true),
      'files/current/releases/shop.json': aRelease(true),
    };
    const env = { SKEP_SPECS: 'files/current/project' };
    expect(await outputWith(files, { env })).toBe(REDACTED);
    expect(await outputWith(files, { env: { ...env, SOPS_AGE_KEY_FILE: 'lost' } })).toBeNull();
  });

  it("is redacted with the release in an AWS controller's bucket, and omitted without access to that", async () => {
    let object: { text: string; etag: string } | null = null;
    async function write(_key: string, text: string): Promise<boolean> {
      object = { text, etag: '1' };
      return true;
    }
    const bucket = { read: async () => object, write } as unknown as AwsBucket;
    const spec = specWith(true, anInstanceSpec().spec);
    const files = { 'project/prod.yaml': encodeFile(spec), 'releases/shop.json': encodeFile(aRelease()) };
    await bucketDestination(bucket, createFakeClock(0)).publish({ layer: 'pushed', files, commit: null, by: 'ana' });
    const stack = async () => ({ status: 'UPDATE_COMPLETE', outputs: { Bucket: 'bucket', VpcId: 'vpc-12345678' } });
    const outputOf = (one: Partial<AwsBucket>) =>
      outputWith(
        { 'clusters/prod.yaml': spec },
        { awsAccount: async () => ({ stack, bucket: () => one, close() {} }) as never },
      );
    expect(await outputOf(bucket)).toBe(REDACTED);
    expect(await outputOf({ read: () => Promise.reject(new Error('AccessDenied')) })).toBeNull();
  });

  it.each([
    ['the spec', {}],
    ['a valid spec', { 'clusters/prod.yaml': specWith(true, { provider: 'aws' }) }],
    ['the release', { 'clusters/prod.yaml': specWith(true) }],
    ["a copy's ignored files", { 'clusters/prod.yaml': specWith(false), 'clusters/stacks/shop/compose.yaml': COMPOSE }],
  ])('is omitted in a directory without %s', async (_, files) => {
    expect(await outputWith(files)).toBeNull();
  });
});
