import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { readCompose } from '../../src/compose/compose-text.ts';
import { desiredFrom, fileToDeploy, type StackFile } from '../../src/compose/stack-file.ts';
import { describeChangedServices, serviceDifferences } from '../../src/controller/plan/stacks/diff/differences.ts';
import type { SwarmView } from '../../src/model/swarm/swarm-view.ts';
import { aService } from '../support/planner/builders.ts';

/** The parts of a service as an author writes them, and what `docker stack config` makes of them with these values. */
interface Version {
  readonly written: string;
  readonly service?: StackFile['services'][string];
  readonly secret?: string;
}

const fileOf = ({ service = {}, secret = 'a1' }: Version): StackFile => ({
  services: { web: { ...service, secrets: [{ source: 'token' }] } },
  secrets: { token: { file: '/token', name: `shop_token-${secret}` } },
});
const writtenOf = ({ written }: Version) => ({
  web: [readCompose(`services:\n  web: {${written}}`, 'shop.yaml').services().web ?? {}],
});

/** What a plan says of the second version, where the first one was deployed. */
function planOf(first: Version, second: Version, labels?: Readonly<Record<string, string>>): string | undefined {
  const deployed = fileToDeploy(
    'shop',
    fileOf(first),
    {},
    ['shop_web'],
    {},
    desiredFrom('shop', fileOf(first), writtenOf(first)),
  );
  const { services } = JSON.parse(deployed.replaceAll('$$', '$')) as StackFile;
  const own = { ...(labels ?? services.web?.deploy?.labels), 'com.docker.stack.namespace': 'shop' };
  const { image } = first.service ?? {};
  const swarm = { services: [aService('shop_web', { labels: own, ...(image && { image }) })] } as unknown as SwarmView;
  const desired = ok(desiredFrom('shop', fileOf(second), writtenOf(second)));
  return serviceDifferences([{ name: 'shop', desired, inProgress: null, last: null }], swarm)[0]?.change;
}

describe('a plan for a service', () => {
  it.each([
    [
      'image: "web:2", deploy: {replicas: 2}',
      'image: "web:3", deploy: {replicas: 5}',
      'image web:2 → web:3, replicas 2 → 5',
    ],
    ['image: web', 'image: web, deploy: {replicas: 3}', 'replicas 1 → 3'],
    ['environment: {A: 1, B: 2, C: 3}', 'environment: [A=1, B=hunter2]', 'variables B, C'],
    ['command: run --key hunter1', 'command: run --key hunter2, ports: [80]', 'command, ports'],
    [
      'deploy: {labels: {a: b}}',
      'deploy: {labels: {a: c}, update_config: {order: start-first}}',
      'labels, update_config',
    ],
  ])('lists the differences between {%s} and {%s}', (first, second, change) => {
    // Docker's client prints every change, too.
    expect(planOf({ written: first, service: { a: 1 } }, { written: second, service: { a: 2 } })).toBe(change);
  });

  it('shows the image, and no other value that came from outside the compose files', () => {
    const written = 'image: "web:$TAG", command: "run $KEY"';
    const [first, second] = ['hunter1', 'hunter2'].map((key) => ({
      image: `web:${key.at(-1)}`,
      command: `run ${key}`,
    }));
    const deployed = { written, ...(first && { service: first }) };
    expect(planOf(deployed, { written, service: { ...second, image: 'web:1' } })).toMatch(/env file.*edition/);
    expect(planOf(deployed, { written: `${written}, user: app`, ...(second && { service: second }) })).toBe(
      'image web:1 → web:2, user',
    );
    const [one, other] = [first, second].map(
      (service) =>
        desiredFrom('shop', fileOf({ written, ...(service && { service }) }), writtenOf({ written })).services[0],
    );
    expect(one?.hash).not.toBe(other?.hash);
    expect(one?.fields).toEqual(other?.fields);
  });

  it('names a secret whose content changes', () => {
    const written = 'image: web';
    expect(planOf({ written }, { written, secret: 'b2' })).toBe('secret token');
  });

  it('reports whether a takeover restarts it, and why', () => {
    const version = { written: 'image: web' };
    expect(planOf(version, version, {})).toBe('taken over and restarted: new names for secret token');
  });

  it('reports changed files when an older skep deployed it or its label was edited', () => {
    const version = { written: 'image: web' };
    for (const more of [{}, { 'skep.fields': '{' }])
      expect(planOf(version, { ...version, secret: 'b2' }, { 'skep.deployed': 'x', ...more })).toBe(
        'compose files changed',
      );
  });
});

describe('a tag from the env file', () => {
  const [old, next] = ['a', 'b'].map((digit) => `sha256:${digit.repeat(64)}`) as [string, string];
  const deployedAs = (image: string) =>
    aService('shop_web', {
      labels: {
        'com.docker.stack.namespace': 'shop',
        'com.docker.stack.image': `web:2@${old}`,
        'skep.deployed': 'w1',
        'skep.fields': JSON.stringify({ image }),
      },
    });
  const following = (image: string, written: string) => ({
    ...desiredFrom('shop', { services: { web: { image } } }, { web: [{ image: written }] }),
    followed: { filesHash: 'h', images: { [image]: next } },
  });
  const changeOf = (desired: ReturnType<typeof desiredFrom>, services: readonly object[]) =>
    serviceDifferences([{ name: 'shop', desired: ok(desired), inProgress: null, last: null }], {
      services,
    } as unknown as SwarmView)[0]?.change;

  it('is shown when it points to a new image', () => {
    const desired = following('web:2', 'web:$TAG');
    const different = [{ name: 'shop_web', exists: true }];
    const why = describeChangedServices(different, desired, [deployedAs('web:$TAG')], {
      images: { 'web:2': old },
    });
    expect(why).toBe('shop_web: 2 is now sha256:bbbbbbbbbbbb');
  });

  it('is shown in the previous image', () => {
    expect(changeOf(following('web:3', 'web:3'), [deployedAs('web:$TAG')])).toBe('image web:2 → web:3');
  });
});
