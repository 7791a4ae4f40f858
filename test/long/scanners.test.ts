import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';

const run = promisify(execFile);
const at = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const program = async (name: string): Promise<string> => (await run(at('test/env/stand-ins'), [name])).stdout.trim();

interface Skipped {
  readonly check_id: string;
  readonly resource: string;
  readonly check_result: { readonly suppress_comment: string };
}
interface Report {
  readonly results: { readonly failed_checks: readonly unknown[]; readonly skipped_checks: readonly Skipped[] };
  readonly summary: { readonly parsing_errors: number; readonly resource_count: number };
}

// Both come together: 45 s, once.
beforeAll(async () => {
  await program('checkov');
});

describe('checkov', () => {
  let report: Report;
  // 6 s on an idle machine.
  beforeAll(async () => {
    const how = ['--framework', 'cloudformation', '--skip-download', '--output', 'json'];
    const where = ['--directory', at('manifests/cloudformation')];
    const { stdout } = await run(await program('checkov'), [...where, ...how, '--soft-fail'], { maxBuffer: 2 ** 26 });
    report = JSON.parse(stdout);
  });

  it('has no unexplained findings in the shipped templates', () => {
    expect(report.summary).toMatchObject({ parsing_errors: 0 });
    expect(report.summary.resource_count).toBeGreaterThan(30);
    expect(report.results.failed_checks).toEqual([]);
  });

  it('has each accepted finding explained in the templates', () => {
    const stay = report.results.skipped_checks;
    expect(stay.map(({ check_id, resource }) => `${check_id} ${resource.split('.')[1]}`).sort()).toEqual([
      'CKV_AWS_119 Table',
      // Of both versions of the base template.
      ...['CKV_AWS_158 Logs', 'CKV_AWS_158 Logs'],
      ...['CKV_AWS_18 Bucket', 'CKV_AWS_21 Bucket'],
      ...['CKV_AWS_23 Outside', 'CKV_AWS_23 Outside'],
    ]);
    expect(stay.filter(({ check_result }) => check_result.suppress_comment.length < 20)).toEqual([]);
  });
});

describe('ruff', () => {
  it.each([
    ['format', '--diff'],
    ['check', '--select', 'E,F,I,B,UP,RUF'],
  ])('finds nothing to %s in the moto patches', async (...how) => {
    const args = [...how, '--line-length', '120', at('test/env/moto_skep.py')];
    const found = run(await program('ruff'), args).then(
      () => 'nothing',
      ({ stdout }) => stdout,
    );
    expect(await found).toBe('nothing');
  });
});
