import { ok } from '../../base/result.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { specHashOf } from '../../model/desired.ts';
import { machineHashOf } from '../../model/machine-hash.ts';
import type { Observed } from '../../model/observed.ts';
import type { Difference } from '../../model/plan.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { specDifferences } from '../../model/spec-changes.ts';
import { HIDDEN_VALUE, hasHiddenValue, mapStrings, redactSpec } from '../../model/spec-secrets.ts';
import type { Planned } from './planned.ts';

type SpecComparison = Pick<Planned, 'specChanges' | 'notCompared'>;

const TEMPLATE = 'the template file and the CloudFormation stack, so steps may be missing';

/**
 * Compares a spec with the one that the controller last accepted.
 * @param isSaved the record and the observation come from a status file
 */
export function compareSpecs(spec: ClusterSpec, record: ClusterRecord | null, isSaved: boolean): SpecComparison {
  if (record === null) return { specChanges: [], notCompared: [] };
  if (!isSaved) return { specChanges: specDifferences(record.spec, spec), notCompared: [] };
  const { specChanges, notCompared } = isRedacted(record)
    ? compareWithRedacted(spec, record.spec)
    : { specChanges: specDifferences(record.spec, spec), notCompared: [] };
  if (specChanges.length > 0) return { specChanges, notCompared: [infrastructureGapOf(spec), ...notCompared] };
  return { specChanges, notCompared: spec.spec.aws?.template ? [TEMPLATE] : [] };
}

/** A status file does not show which repository has sent an entry. */
export function missingEntryWarnings({ spec }: ClusterSpec, accepted: ClusterSpec): readonly string[] {
  const missing = (accepted.spec.stacks ?? []).filter(({ name }) => !spec.stacks?.some((one) => one.name === name));
  if (!spec.controller || missing.length === 0) return [];
  return [
    `this spec lacks the entries of ${missing.map(({ name }) => name).join(', ')}. If another repository has sent them, a push leaves them as they are`,
  ];
}

function infrastructureGapOf({ spec }: ClusterSpec): string {
  const resources = spec.aws ? 'firewall rules, CloudFormation stacks and ' : '';
  return `the provider's infrastructure, such as ${resources}the engines of existing servers. A status file does not show how the edited spec affects it, so steps may be missing`;
}

/** A redacted record retains the hash of the whole spec. */
const isRedacted = ({ spec, specHash }: ClusterRecord): boolean => specHashOf(spec) !== specHash;

/**
 * A status hides the values that may be secrets. If the hash of the accepted spec proves that they are those of `spec`,
 * puts them back, so that neither the spec nor the machines appear changed.
 * @param observed the observation in a status file
 */
export function withHiddenValues(observed: Observed, spec: ClusterSpec | null | undefined): Observed {
  const record = observed.record.ok ? observed.record.value : null;
  if (!record || !isRedacted(record)) return observed;
  if (!spec) return asCreatedFromRedacted(observed, record);
  const values = stringsOf(spec);
  const restore = (text: string, path: string): string => (hasHiddenValue(text) ? (values.get(path) ?? text) : text);
  const restored = { ...record.spec, spec: mapStrings(record.spec.spec, 'spec', restore) };
  return specHashOf(restored) === record.specHash
    ? { ...observed, record: ok({ ...record, spec: restored }) }
    : observed;
}

/** Without a spec file, the redacted spec is planned. Its hidden values must not make the machines appear outdated. */
function asCreatedFromRedacted(observed: Observed, record: ClusterRecord): Observed {
  if (!observed.infrastructure.ok) return observed;
  const specHash = specHashOf(record.spec);
  const { value } = observed.infrastructure;
  const machines = value.machines.map((machine) => ({ ...machine, hash: machineHashOf(record.spec, machine.pool) }));
  return {
    ...observed,
    record: ok({ ...record, specHash, applied: { ...record.applied, specHash } }),
    infrastructure: ok({ ...value, machines }),
  };
}

/** `withHiddenValues` left the accepted spec redacted, so at least one field with a hidden value has changed. */
function compareWithRedacted(spec: ClusterSpec, accepted: ClusterSpec): SpecComparison {
  const redacted = redactSpec(spec);
  // A status of skep 0.9 hides fewer fields.
  const visibleChanges = specDifferences(redactSpec(accepted), redacted);
  const hidden = [...stringsOf(accepted)].filter(([, text]) => hasHiddenValue(text));
  const fields = [...new Set(hidden.map(([path]) => path.replace(/^(spec\.engine\.config)\..*/s, '$1')))];
  const values = stringsOf(redacted);
  const isExplained = hidden.some(([path, text]) => values.get(path) !== text);
  const change = `${fields.length > 1 ? 'may have changed' : 'changed'} ${HIDDEN_VALUE}`;
  const hiddenChanges = isExplained ? [] : fields.map((subject): Difference => ({ sign: '~', subject, change }));
  return {
    specChanges: [...visibleChanges, ...hiddenChanges],
    notCompared: [`the text values in ${fields.join(', ')}, which a status file does not contain`],
  };
}

/** Every string of a spec, by its path. */
function stringsOf({ spec }: ClusterSpec): ReadonlyMap<string, string> {
  const strings = new Map<string, string>();
  mapStrings(spec, 'spec', (text, path) => {
    strings.set(path, text);
    return text;
  });
  return strings;
}
