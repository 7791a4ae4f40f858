import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { specFields } from '../../support/docs/reference.ts';

/** Parameters of AMP's template that have another name in a document, by their fields. Instance types and disks have the same names. */
const FIELDS = {
  KeyName: 'spec.aws.keyName',
  EnableCloudWatchLogs: 'spec.aws.enableCloudWatchLogs',
  ManagerSize: 'spec.managers.count',
  ClusterSize: 'spec.workers[].count',
};

it("docs/reference/aws-reference.md maps the parameters of AMP's template to spec fields that exist", () => {
  const page = readFileSync(new URL('../../../docs/reference/aws-reference.md', import.meta.url), 'utf8');
  const [, section = ''] = page.split("## Parameters of AMP's template");
  expect(Object.keys(FIELDS).filter((name) => !section.includes(`\`${name}\``))).toEqual([]);
  const known = specFields().map(({ path }) => path);
  expect(Object.values(FIELDS).filter((field) => !known.includes(field))).toEqual([]);
});
