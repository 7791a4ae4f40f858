import { readWithin } from '../../../base/read-within.ts';
import { validateCustomTemplate } from '../../../model/cloudformation/validate-template.ts';
import { expand } from '../../../model/desired.ts';
import { sha256 } from '../../../model/hash.ts';
import type { ClusterRef, SwarmRef } from '../../refs.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import { baseStack, TAG, tagsOf } from '../names.ts';
import type { ParameterValues } from './parameter-values.ts';

/** Whether the cluster uses a custom template instead of the built-in ones. */
export const hasCustomTemplate = ({ spec }: SwarmRef): boolean => spec?.spec.aws?.template != null;

/** A pool that is bound to an Auto Scaling group in a custom template. */
export interface BoundPool {
  readonly pool: string;
  /** The group's logical ID. */
  readonly group: string;
  readonly countParameter: string;
  /** The declared number of machines. */
  readonly count: number;
  readonly machineHash: string;
}

export function boundPools({ spec }: ClusterRef): readonly BoundPool[] {
  const bindings = spec.spec.aws?.template?.pools ?? {};
  return expand(spec, { path: '', line: 1, commit: null }).pools.flatMap(({ name: pool, count, machineHash }) => {
    const binding = bindings[pool];
    return binding ? [{ pool, ...binding, count, machineHash }] : [];
  });
}

/**
 * The desired state of the single stack of a cluster with a custom template. The template is resent when it changes.
 * @param counts the values of the count parameters, by pool
 * @param values the values of the other parameters
 * @param specs absolute path of the specs directory
 */
export function desiredCustomStack(
  ref: ClusterRef,
  counts: ReadonlyMap<string, number>,
  values: ParameterValues,
  { owner, specs }: { readonly owner: string; readonly specs: string },
): DesiredStack {
  const { file = null, url = null, bucket = null, pools = {} } = ref.spec.spec.aws?.template ?? {};
  const parameters = ref.spec.spec.aws?.parameters ?? {};
  const content = file === null ? null : readWithin(specs, ref.path, file);
  const none = { body: '', isStored: false };
  const { body, isStored, errors } = !content
    ? { ...none, errors: [] }
    : content.ok
      ? validateCustomTemplate(content.value, { pools, parameters, bucket })
      : { ...none, errors: [content.problem] };
  const stored = isStored && bucket !== null ? { bucket, key: `skep-templates/${sha256(body)}.json` } : null;
  const numbers = boundPools(ref).map(({ pool, countParameter, count }) => [countParameter, counts.get(pool) ?? count]);
  return {
    name: baseStack(ref.cluster),
    template: body,
    customTemplate: { url: stored ? urlOf(stored, ref.spec.spec.aws?.region ?? '') : url, stored },
    fault: [...errors.map((text) => `${file}: ${text}`), ...values.errors].join('; ') || null,
    parameters: { ...values.values, ...Object.fromEntries(numbers.map(([key, value]) => [key, `${value}`])) },
    digests: values.digests,
    isUnread: values.isUnread,
    keepsFailure: ref.spec.spec.aws?.onStackFailure === 'Keep',
    tags: { ...tagsOf(ref, owner), [TAG.template]: sha256(url ?? body).slice(0, 20), ...values.tags },
  };
}

/** The URL of an S3 object. */
const urlOf = ({ bucket, key }: { readonly bucket: string; readonly key: string }, region: string): string =>
  `https://${bucket}.s3.${region}.${domainOf(region)}/${key}`;

/** China and the European Sovereign Cloud have their own domains (botocore's partitions.json). */
const domainOf = (region: string): string =>
  region.startsWith('cn-') ? 'amazonaws.com.cn' : region.startsWith('eusc-') ? 'amazonaws.eu' : 'amazonaws.com';
