import { expect, it } from 'vitest';
import { imageNames } from '../../src/docker/image-names.ts';
import {
  digestAmong,
  HUB_HOST,
  normalizeImage,
  parseImageName,
  splitImage,
  withDefaultTag,
  withDigest,
  withoutDigest,
  withoutRegistry,
} from '../../src/model/image-reference.ts';
import { isSameImage } from '../../src/report/services.ts';

const DIGEST = `sha256:${'ab'.repeat(32)}`;

it.each([
  // The name as written, the registry's host, the repository there, and the name that an engine lists.
  ['nginx', HUB_HOST, 'library/nginx', 'nginx'],
  ['library/nginx', HUB_HOST, 'library/nginx', 'nginx'],
  ['docker.io/nginx', HUB_HOST, 'library/nginx', 'nginx'],
  ['docker.io/library/nginx', HUB_HOST, 'library/nginx', 'nginx'],
  ['index.docker.io/library/nginx', HUB_HOST, 'library/nginx', 'nginx'],
  ['docker.io/library/a/b', HUB_HOST, 'library/a/b', 'library/a/b'],
  ['team/web', HUB_HOST, 'team/web', 'team/web'],
  ['web.app', HUB_HOST, 'library/web.app', 'web.app'],
  ['localhost', HUB_HOST, 'library/localhost', 'localhost'],
  ['localhost/web', 'localhost', 'web', 'localhost/web'],
  ['myREG/web', 'myREG', 'web', 'myREG/web'],
  ['registry:5000/web', 'registry:5000', 'web', 'registry:5000/web'],
  ['r.test:5000/a/b/web', 'r.test:5000', 'a/b/web', 'r.test:5000/a/b/web'],
  ['r.test/library/web', 'r.test', 'library/web', 'r.test/library/web'],
  ['[::1]:5000/web', '[::1]:5000', 'web', '[::1]:5000/web'],
])('parses %s with and without a tag and a digest', (name, host, repository, listed) => {
  for (const tag of [undefined, 'latest', '5000', '1.2-alpine']) {
    const tagged = tag ? `${name}:${tag}` : name;
    for (const digest of [undefined, DIGEST]) {
      const image = digest ? `${tagged}@${digest}` : tagged;
      expect(splitImage(image)).toEqual({ name, tag, digest });
      expect(parseImageName(image)).toEqual({ host, repository, tag: tag ?? 'latest' });
      expect(normalizeImage(image)).toEqual({ repository: listed, tag: tag ?? 'latest', digest });
      expect(withoutDigest(image)).toBe(tagged);
      expect(withDigest(image, 'sha256:0')).toBe(`${tagged}@sha256:0`);
      expect(withDefaultTag(image)).toBe(tag || digest ? image : `${name}:latest`);
      expect(digestAmong(['other@sha256:1', `${listed}@sha256:2`], image)).toBe('sha256:2');
    }
  }
});

it.each([
  ['r.test:5000/a/web:1', 'a/web:1'],
  ['localhost/web', 'web'],
  ['team/web:1.2', 'team/web:1.2'],
  [`web:1.2@${DIGEST}`, `web:1.2@${DIGEST}`],
])('%s without its registry is %s', (image, path) => expect(withoutRegistry(image)).toBe(path));

it.each(['library/nginx', 'docker.io/library/nginx', 'index.docker.io/nginx:latest'])(
  'reports and copies %s as the image that Docker lists as nginx:latest',
  (image) => {
    expect([isSameImage('nginx:latest', image), isSameImage('nginx:1', image)]).toEqual([true, false]);
    expect(imageNames(image).tag).toBe('nginx:latest');
  },
);
