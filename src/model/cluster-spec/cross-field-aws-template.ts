import { nodeAt, type Path } from './document-path.ts';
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

/** Required unless the spec has a template of its own. */
export const KEYS_OF_BUNDLED_TEMPLATES = ['image', 'agent'];

/** `template: null` is the default, and means the bundled templates. */
export const hasCustomTemplate = (root: Located): boolean => (nodeAt(root, TEMPLATE)?.value ?? null) !== null;

/** With a custom template, the spec must bind every pool to it, and must not set fields of the bundled templates. */
export function validateTemplateFields(root: Located, reportAt: ReportErrorAt): void {
  const block = nodeAt(root, AWS);
  if (block === null || block.entries === undefined) return;
  if (!hasCustomTemplate(root)) {
    for (const key of KEYS_OF_BUNDLED_TEMPLATES)
      if (nodeAt(root, [...AWS, key]) === null) reportAt(AWS, `${key} is required unless template is set`);
    if (nodeAt(root, [...AWS, 'parameters'])?.entries?.size)
      reportAt([...AWS, 'parameters'], 'requires spec.aws.template');
    return;
  }
  validateTemplateSource(root, reportAt);
  for (const path of bundledTemplatePaths(poolPaths(root)))
    if (nodeAt(root, path) !== null) reportAt(path, 'cannot be set with a custom template: use spec.aws.parameters');
  validatePoolBindings(root, reportAt);
}

/** The fields that a spec with these pools cannot set together with a custom template. */
export const bundledTemplatePaths = (pools: readonly Path[]): readonly Path[] => [
  ...BUNDLED_TEMPLATE_FIELDS.map((key): Path => [...AWS, key]),
  [...AWS, 'access', 'ssh', 'from'],
  ['spec', 'engine', 'config'],
  ...pools.flatMap((pool): Path[] => [
    [...pool, 'machine'],
    [...pool, 'zones'],
  ]),
];

function validateTemplateSource(root: Located, reportAt: ReportErrorAt): void {
  const specified = ['file', 'url'].filter((key) => nodeAt(root, [...TEMPLATE, key])?.value != null);
  if (specified.length !== 1)
    reportAt(
      TEMPLATE,
      `has ${specified.length === 0 ? 'neither file nor url' : 'both file and url'} (exactly one is required)`,
    );
  if (specified.includes('url') && nodeAt(root, [...TEMPLATE, 'bucket'])?.value != null)
    reportAt([...TEMPLATE, 'bucket'], 'requires file, and cannot be combined with url');
}

function validatePoolBindings(root: Located, reportAt: ReportErrorAt): void {
  const bindings = nodeAt(root, [...TEMPLATE, 'pools']);
  if (!bindings?.entries) return;
  const workers = poolPaths(root).flatMap((pool) => textsAt(root, [...pool, 'name']).map(({ text }) => text));
  const declared = ['managers', ...workers];
  for (const name of declared)
    if (!bindings.entries.has(name))
      reportAt([...TEMPLATE, 'pools'], `pool ${name} is missing (every pool is required)`);
  const boundKeys = new Map<string, string>();
  for (const name of bindings.entries.keys()) {
    const bindingPath: Path = [...TEMPLATE, 'pools', name];
    if (!declared.includes(name))
      reportAt(bindingPath, `pool ${name} does not exist (allowed: ${declared.join(', ')})`);
    for (const key of ['group', 'countParameter'])
      for (const { path, text } of textsAt(root, [...bindingPath, key])) {
        if (boundKeys.get(text) === key) reportAt(path, `${text} is bound twice`);
        boundKeys.set(text, key);
        if (key === 'countParameter' && nodeAt(root, [...AWS, 'parameters', text]) !== null)
          reportAt([...AWS, 'parameters', text], `is set from the count of pool ${name}: change that count instead`);
      }
  }
}
