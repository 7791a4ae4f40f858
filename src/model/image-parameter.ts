import type { ClusterSpec } from './cluster-spec/schema.ts';
import type { ClusterRecord } from './record.ts';

/** An operator takes a newer AMI by replacing `image.ssm` with `image.id`. skep then keeps watching that parameter. */

/** The record's `imageParameter` once `next` is accepted. */
export function imageParameterAfter({ spec, imageParameter }: ClusterRecord, next: ClusterSpec): string | undefined {
  return next.spec.aws?.image?.id ? (spec.spec.aws?.image?.ssm ?? imageParameter) : undefined;
}

/** By image reference, the ID from which nodes are created. */
export function imagesInUse({ spec, images, imageParameter }: ClusterRecord): ClusterRecord['images'] {
  const id = spec.spec.aws?.image?.id;
  if (!id) return images;
  // skep 0.11 did not record which parameter was the last.
  const [only, ...others] = Object.keys(images);
  const parameter = imageParameter ?? (others.length === 0 ? only : undefined);
  return parameter === undefined ? {} : { [parameter]: id };
}
