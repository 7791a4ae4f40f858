import { imageLabelsOf, shippedImagesIn, withImageLabels } from '../../model/image-names.ts';
import { isShippedImage, SHIPPED_IMAGE_HOST } from '../../model/shipped-images.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

/** The parts of a status whose sentences may name a shipped image. A value that is only an image keeps its name. */
const WITH_TEXT = [
  'because',
  'conditions',
  'stacks',
  'services',
  'deployments',
  'plan',
  'lastProblem',
  'drift',
  'notices',
] as const;

function mapTexts(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === 'string') return isShippedImage(value) ? value : change(value);
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, change));
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, mapTexts(part, change)]));
}

/** Names shipped images by their commits. An earlier release's label is retained while the status mentions its image. */
export function withLabelledImages(status: ClusterStatus, { before, observed }: StatusInput): ClusterStatus {
  const isBuilt = status.stacks?.some(({ services = [] }) => services.some(({ image }) => isShippedImage(image)));
  if (!isBuilt && !before?.status.imageLabels) return status;
  const released = (observed.stacks ?? []).flatMap(({ release }) => Object.entries(release?.images ?? {}));
  // An image that a later commit builds again, unchanged, keeps the name under which it was first deployed.
  const known = { ...imageLabelsOf(Object.fromEntries(released)), ...before?.status.imageLabels };
  const parts = Object.fromEntries(WITH_TEXT.flatMap((key) => (key in status ? [[key, status[key]]] : [])));
  const mentioned = new Set(shippedImagesIn(JSON.stringify(parts)));
  const labels = Object.entries(known).filter(([image]) => mentioned.has(image));
  const label = (text: string): string => (text.includes(SHIPPED_IMAGE_HOST) ? withImageLabels(text, known) : text);
  return {
    ...status,
    ...(mapTexts(parts, label) as Partial<ClusterStatus>),
    ...(labels.length > 0 && { imageLabels: Object.fromEntries(labels) }),
  };
}
