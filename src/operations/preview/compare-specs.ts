import { ok } from '../../base/result.ts';
import { redactStrings } from '../../controller/status/without-secrets.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { isSameJson } from '../../model/same-json.ts';
import { HIDDEN_VALUE, isRedacted, specDifferences } from '../../model/spec-changes.ts';
import type { Planned } from './planned.ts';

type SpecComparison = Pick<Planned, 'specChanges' | 'notCompared'>;

const INFRASTRUCTURE =
  "the provider's infrastructure, such as firewall rules, CloudFormation stacks and the engines of existing servers. The status compares it only with the previous spec, so steps may be missing";
const TEMPLATE = 'the template file and the CloudFormation stack, so steps may be missing';
const ENGINE_CONFIG = 'the text values in spec.engine.config, which a status file does not contain';

/**
 * Compares a spec with the one that the controller last accepted.
 * @param isSaved the record and the observation come from a status file
 */
export function compareSpecs(spec: ClusterSpec, record: ClusterRecord | null, isSaved: boolean): SpecComparison {
  if (record === null) return { specChanges: [], notCompared: [] };
  if (!isSaved) return { specChanges: specDifferences(record.spec, spec), notCompared: [] };
  const { specChanges, notCompared } = compareWithRedacted(spec, record);
  if (specChanges.length > 0) return { specChanges, notCompared: [INFRASTRUCTURE, ...notCompared] };
  return { specChanges, notCompared: spec.spec.aws?.template ? [TEMPLATE] : [] };
}

/**
 * A status hides the strings of `engine.config`. If the hash of the accepted spec proves that they are those of `spec`,
 * puts them back, so that neither the spec nor the machines appear changed.
 */
export function withHiddenValues(observed: Observed, spec: ClusterSpec | null | undefined): Observed {
  const record = observed.record.ok ? observed.record.value : null;
  if (!spec || !record || !isRedacted(record.spec)) return observed;
  const restored = withEngineConfig(record.spec, spec.spec.engine.config);
  return specHashOf(restored) === record.specHash
    ? { ...observed, record: ok({ ...record, spec: restored }) }
    : observed;
}

/** If `withHiddenValues` left the accepted spec redacted, its `engine.config` has changed. */
function compareWithRedacted(spec: ClusterSpec, { spec: accepted }: ClusterRecord): SpecComparison {
  if (!isRedacted(accepted)) return { specChanges: specDifferences(accepted, spec), notCompared: [] };
  const redacted = redactStrings(spec.spec.engine.config) as typeof spec.spec.engine.config;
  const specChanges = specDifferences(accepted, withEngineConfig(spec, redacted));
  const hiddenChange = { sign: '~', subject: 'spec.engine.config', change: `changed ${HIDDEN_VALUE}` } as const;
  const isNamed = !isSameJson(redacted, accepted.spec.engine.config);
  return { specChanges: isNamed ? specChanges : [...specChanges, hiddenChange], notCompared: [ENGINE_CONFIG] };
}

const withEngineConfig = (spec: ClusterSpec, config: ClusterSpec['spec']['engine']['config']): ClusterSpec => ({
  ...spec,
  spec: { ...spec.spec, engine: { ...spec.spec.engine, config } },
});
