/**
 * The stack tag that sets the container image of the stack's instances. With a `:ami-…` suffix, it applies only to
 * instances of that AMI.
 */
const IMAGE_TAG = 'skep:image';

/** @param image as specified by the user: `IMAGE` or `AMI=IMAGE` */
export function imageTag(image: string): { readonly Key: string; readonly Value: string } {
  const [, ami, name = image] = /^([^=]*)=(.*)$/s.exec(image) ?? [];
  return { Key: ami ? `${IMAGE_TAG}:${ami}` : IMAGE_TAG, Value: name };
}

/**
 * The container image that a stack's tags specify for an `ImageId`. The tag without an AMI does not apply to an
 * `ImageId` that already names a container image.
 */
export function taggedImage(imageId: string, tags: Readonly<Record<string, string>>): string | undefined {
  return tags[`${IMAGE_TAG}:${imageId}`] ?? (/^(ami-|\/|$)/.test(imageId) ? tags[IMAGE_TAG] : undefined);
}

export const isImageTag = ({ Key }: { readonly Key: string }): boolean => Key.startsWith(IMAGE_TAG);
