import { describe, expect, it } from 'vitest';
import { buildIn } from '../../src/compose/built-images.ts';
import { missingDigestWarnings, tagsIn } from '../../src/compose/images.ts';
import { shippedImageName } from '../../src/model/shipped-images.ts';
import { projectOf } from './support/project.ts';

const IMAGE = shippedImageName('My_Shop', 'arm64', `sha256:${'ab'.repeat(32)}`);

function translated(services: object, built: Record<string, string>, files: object = {}, data: string[] = []) {
  const declaration = { name: 'shop', built, data };
  return projectOf({ 'compose.yaml': { services }, ...files }, declaration);
}

describe('a service under built', () => {
  it('runs that image on nodes of its architecture, without a warning', () => {
    const { file, errors, warnings } = translated({ web: { build: '.', pull_policy: 'build' } }, { web: IMAGE });
    expect({ errors, warnings }).toEqual({ errors: [], warnings: [] });
    expect(file.services.web).toMatchObject({
      image: '127.0.0.1:0/my-shop/arm64:abababababababab',
      deploy: { placement: { constraints: ['node.platform.arch==aarch64'] } },
    });
  });

  it('has no constraint if its image is in a registry, which knows the platform', () => {
    const image = `registry.example.com/web@sha256:${'0'.repeat(64)}`;
    const { web } = translated({ web: { build: '.' } }, { web: image }).file.services;
    expect([web?.image, web?.deploy?.placement]).toEqual([image, undefined]);
  });

  it.each(['shop-web', 'shop-web:latest'])('may name the image of another service as %s', (image) => {
    const { file } = translated({ web: { build: '.' }, worker: { image } }, { web: IMAGE, worker: IMAGE });
    expect(file.services.worker?.image).toBe(IMAGE);
  });

  it('pulls its image again once nothing builds it', () => {
    const { file, warnings } = translated({ web: { image: 'nginx' } }, { web: IMAGE });
    expect([file.services.web?.image, warnings]).toEqual(['nginx', [expect.stringContaining('remove it from built')]]);
  });

  it('loses the bind of its source code and the volumes that mask it, but no other volume', () => {
    const web = { build: '.', volumes: ['.:/app', '/app/node_modules', '/cache'] };
    const { file, errors, warnings } = translated({ web }, { web: IMAGE });
    expect({ errors, warnings }).toEqual({
      errors: [],
      warnings: [expect.stringMatching(/not mounted at \/app.*is lost/)],
    });
    expect(file.services.web?.volumes).toEqual([{ type: 'volume', source: 'web_cache', target: '/cache' }]);
  });

  it('keeps a volume below that bind which may have data, and names one that may have code', () => {
    const web = { build: '.', volumes: ['.:/app', '/app/uploads', 'media:/app/media', 'gems:/app/vendor/bundle'] };
    const compose = { services: { web }, volumes: { media: {}, gems: {} } };
    const { file, warnings } = translated({}, { web: IMAGE }, { 'compose.yaml': compose });
    expect(file.services.web?.volumes?.map(({ source }) => source)).toEqual(['web_app_uploads', 'media', 'gems']);
    expect(warnings.flatMap((text) => /volume at (\S+) keeps/.exec(text)?.[1] ?? [])).toEqual([
      '/app/uploads',
      '/app/vendor/bundle',
    ]);
  });

  it('is refused with a volume above that bind, until an override mounts only its data', () => {
    const files = {
      'compose.yaml': { services: { web: { build: '.', volumes: ['srv:/srv', '.:/srv/app'] } }, volumes: { srv: {} } },
      'compose.skep.yaml': 'services: {web: {volumes: !override ["srv:/srv/files"]}}',
    };
    const errorsWith = (...compose: string[]) => projectOf(files, { built: { web: IMAGE }, compose }).errors;
    expect(errorsWith('compose.yaml')).toEqual([expect.stringMatching(/^compose.yaml:\d+:\d+: .*at \/srv would hide/)]);
    expect(errorsWith('compose.yaml', 'compose.skep.yaml')).toEqual([]);
  });

  it('still gets a read-only subdirectory that is its context, and one that is data', () => {
    const proxy = { build: './nginx', volumes: ['./nginx:/etc/nginx:ro'] };
    const store = { build: './store', volumes: ['./store:/data'] };
    const built = { proxy: IMAGE, store: IMAGE };
    const { services } = translated({ proxy, store }, built, { 'nginx/a.conf': 'a' }, ['./store']).file;
    expect(services.proxy?.configs).toMatchObject([{ target: '/etc/nginx/a.conf' }]);
    expect(services.store?.volumes).toMatchObject([{ source: 'store' }]);
  });

  it('is warned about if it is a database without a backup method', () => {
    const db = { build: '.', volumes: ['/var/lib/postgresql/data'] };
    expect(translated({ db }, { db: IMAGE }).warnings).toEqual([expect.stringContaining('skep.backup')]);
    const labelled = { ...db, deploy: { labels: { 'skep.backup': 'postgres' } } };
    expect(translated({ db: labelled }, { db: IMAGE }).warnings).toEqual([]);
  });

  it('has no tag to follow, and needs no digest', () => {
    expect(tagsIn({ services: { web: { image: IMAGE }, db: { image: 'postgres' } } })).toEqual(['postgres']);
    const Spec = { Name: 'shop_web', TaskTemplate: { ContainerSpec: { Image: IMAGE } } };
    expect(missingDigestWarnings([{ Spec }])).toEqual([]);
  });
});

describe('the build section', () => {
  it('is merged across its syntaxes, with the context of the file that names it', () => {
    const files = {
      'compose.yaml': { services: { web: { extends: { file: 'app/base.yaml', service: 'base' } } } },
      'app/base.yaml': { services: { base: { build: { context: 'src', args: ['A=1', 'B'] } } } },
      'more.yaml': { services: { web: { build: { target: 'live', args: { A: 2 }, additional_contexts: ['x=lib'] } } } },
    };
    expect(buildIn(projectOf(files, { compose: ['compose.yaml', 'more.yaml'] }).project, 'web')).toEqual({
      ...{ context: '/specs/app/src', target: 'live' },
      ...{ args: { A: '2', B: null }, additional_contexts: { x: '/specs/lib' } },
    });
  });

  it('defaults to the directory of an included file, and leaves a URL as it is', () => {
    const context = 'https://example.com/app.git#main';
    const { project } = projectOf({
      'compose.yaml': { include: ['api/compose.yaml'], services: { web: { build: context } } },
      'api/compose.yaml': { services: { api: { build: { dockerfile: 'Dockerfile.live' } } } },
    });
    expect([buildIn(project, 'api')?.context, buildIn(project, 'web')?.context]).toEqual(['/specs/api', context]);
  });

  it.each([7, ['x'], { args: 5, unknown: true }])('holds no running stack with the value %j', (build) => {
    expect(translated({ web: { image: 'web', build } }, {}).errors).toEqual([]);
  });
});

describe("the recorded health check of a service's image", () => {
  const check = { test: ['CMD-SHELL', 'curl localhost:$PORT'], interval: '5s', startPeriod: '1m', retries: 2 };
  const webWith = (keys: object, built: Record<string, string> = { web: IMAGE }) =>
    projectOf(
      { 'compose.yaml': { services: { web: { build: '.', image: 'web', ...keys } } } },
      { edition: 2, built, imageChecks: { web: check } },
    ).file.services.web;

  it("is translated like a check in the file, with a slow start's patience", () => {
    const healthcheck = { test: 'curl localhost:$$PORT', interval: '5s', start_period: '1m', retries: 2 };
    expect(webWith({})).toEqual(webWith({ healthcheck }));
    expect(webWith({})?.healthcheck).toEqual({ test: check.test, interval: '5s', start_period: '60s', retries: 120 });
  });

  it("takes the file's timing, and yields to the file's own test or disable", () => {
    expect(webWith({ healthcheck: { interval: '10s' } })?.healthcheck).toMatchObject({
      test: check.test,
      interval: '10s',
    });
    expect(webWith({ healthcheck: { test: 'own' } })?.healthcheck).toEqual({ test: ['CMD-SHELL', 'own'], retries: 20 });
    expect(webWith({ healthcheck: { disable: true } })?.healthcheck).toEqual({ disable: true });
  });

  it('does not apply to a pulled image', () => expect(webWith({}, {})?.healthcheck).toEqual({ disable: true }));
});
