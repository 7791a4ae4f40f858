import { expect, it } from 'vitest';
import { imageProblem, missingDigestWarnings, runningDigests } from '../../src/compose/images.ts';
import { parseImageName } from '../../src/model/image-reference.ts';

const DIGEST = `@sha256:${'0'.repeat(64)}`;
const living = (image: string, labels: object, platforms: readonly unknown[] | null = [{ Architecture: 'amd64' }]) => ({
  Spec: {
    Name: 'shop_web',
    Labels: { 'com.docker.stack.image': 'web:1', ...labels },
    TaskTemplate: { ContainerSpec: { Image: image }, Placement: { Platforms: platforms } },
  },
});
const kept = (image: string, service: ReturnType<typeof living>) =>
  runningDigests('shop', { services: { web: { image } } }, [service]).shop_web;

it('a service retains its platforms, because docker resolves its current digest again', () => {
  expect(kept('web:1', living(`web:1${DIGEST}`, {}))).toBe(`web:1${DIGEST}`);
  const before = { 'com.docker.stack.image': `web:1${DIGEST}`, 'skep.image': 'web:1' };
  expect(kept('web:1', living(`web:1${DIGEST}`, before))).toBe(`web:1${DIGEST}`);
});

it('a service gets the new image that its compose file specifies', () => {
  expect(kept('web:2', living(`web:1${DIGEST}`, {}))).toBeUndefined();
  expect(kept('web:1', living(`web:1${DIGEST}`, { 'com.docker.stack.image': `web:1${DIGEST}` }))).toBeUndefined();
  expect(kept('web:1', living('web:1', {}))).toBeUndefined();
  expect(kept('web:1', living(`web:1${DIGEST}`, {}, null))).toBeUndefined();
});

it('images without a digest are reported with their services', () => {
  expect(missingDigestWarnings([living('web:1', {})])).toEqual([expect.stringContaining('shop_web')]);
  expect(missingDigestWarnings([living(`web:1${DIGEST}`, {})])).toEqual([]);
});

it('a registry name may contain uppercase letters, but a repository name may not', () => {
  expect(parseImageName('myREG/nginx').host).toBe('myREG');
  expect([imageProblem('myREG/nginx'), imageProblem('MyApp:1')]).toEqual([
    null,
    'the repository name must be lowercase',
  ]);
});
