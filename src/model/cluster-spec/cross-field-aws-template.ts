import { type Path, partAt } from './document-path.ts';
import type { Located } from './locate.ts';
import { poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';

const AWS: Path = ['spec', 'aws'];
const TEMPLATE: Path = [...AWS, 'template'];
/** Fields that configure the bundled templates. A custom template uses parameters instead. */
const BUNDLED_TEMPLATE_FIELDS = [
  'image',
  'agent',
  'keyName',
  'userData',
  'enableCloudWatchLogs',
  'network',
  'balancer',
  'templateVersion',
  'nodePolicies',
];

/** With a custom template, the spec must bind every pool to it, and must not set fields of the bundled templates. */
export function validateTemplateFields(root: Located, complainAt: ReportErrorAt): void {
  const block = partAt(root, AWS);
  if (block === null || block.entries === undefined) return;
  if (partAt(root, TEMPLATE) === null) {
    for (const key of ['image', 'agent'])
      if (partAt(root, [...AWS, key]) === null) complainAt(AWS, `${key} is required unless template is set`);
    if (partAt(root, [...AWS, 'parameters']) !== null) complainAt([...AWS, 'parameters'], 'requires spec.aws.template');
    return;
  }
  validateTemplateSource(root, complainAt);
  for (const path of [
    ...BUNDLED_TEMPLATE_FIELDS.map((key): Path => [...AWS, key]),
    [...AWS, 'access', 'ssh', 'from'],
    ['spec', 'engine', 'config'],
    ...machinePaths(root),
  ])
    if (partAt(root, path) !== null) complainAt(path, 'cannot be set with a custom template: use spec.aws.parameters');
  validatePoolBindings(root, complainAt);
}

const machinePaths = (root: Located): readonly Path[] =>
  poolPaths(root).flatMap((pool): Path[] => [
    [...pool, 'machine'],
    [...pool, 'zones'],
  ]);

function validateTemplateSource(root: Located, complainAt: ReportErrorAt): void {
  const given = ['file', 'url'].filter((key) => partAt(root, [...TEMPLATE, key])?.value != null);
  if (given.length !== 1)
    complainAt(
      TEMPLATE,
      `has ${given.length === 0 ? 'neither file nor url' : 'both file and url'} (exactly one is required)`,
    );
  if (given.includes('url') && partAt(root, [...TEMPLATE, 'bucket'])?.value != null)
    complainAt([...TEMPLATE, 'bucket'], 'requires file, and cannot be combined with url');
}

function validatePoolBindings(root: Located, complainAt: ReportErrorAt): void {
  const bound = partAt(root, [...TEMPLATE, 'pools']);
  if (!bound?.entries) return;
  const workers = poolPaths(root).flatMap((pool) => textsAt(root, [...pool, 'name']).map(({ text }) => text));
  const declared = ['managers', ...workers];
  for (const name of declared)
    if (!bound.entries.has(name))
      complainAt([...TEMPLATE, 'pools'], `pool ${name} is missing (every pool is required)`);
  const taken = new Map<string, string>();
  for (const name of bound.entries.keys()) {
    const at: Path = [...TEMPLATE, 'pools', name];
    if (!declared.includes(name)) complainAt(at, `pool ${name} does not exist (allowed: ${declared.join(', ')})`);
    for (const key of ['group', 'countParameter'])
      for (const { path, text } of textsAt(root, [...at, key])) {
        if (taken.get(text) === key) complainAt(path, `${text} is bound twice`);
        taken.set(text, key);
        if (key === 'countParameter' && partAt(root, [...AWS, 'parameters', text]) !== null)
          complainAt([...AWS, 'parameters', text], `is set from the count of pool ${name}: change that count instead`);
      }
  }
}
