import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { projectOf, serviceWith } from './support/project.ts';

const waiter = (condition: string) => ({ services: { app: { image: 'app', depends_on: { web: { condition } } } } });
const CHECK = { test: ['CMD', 'check'], interval: '10s', retries: 3 };

describe('the translation of a Compose project', () => {
  it('passes a plain service on without a warning', () => {
    const { web, warnings, errors } = serviceWith({
      command: 'run "a b"',
      expose: [80],
      privileged: false,
      pull_policy: 'missing',
    });
    expect([warnings, errors]).toEqual([[], []]);
    expect(web).toEqual({
      ...{ image: 'web', command: ['run', 'a b'], hostname: 'shop-web-{{.Task.Slot}}', networks: { default: null } },
      ...{ sysctls: { 'net.ipv4.tcp_keepalive_time': '600' }, healthcheck: { disable: true } },
      deploy: { restart_policy: { condition: 'on-failure' } },
    });
  });

  it('keeps the name and the encryption of the network in the guide to more servers', () => {
    const guide = readFileSync(new URL('../../docs/guides/more-servers.md', import.meta.url), 'utf8');
    const { file, warnings } = serviceWith({}, parse(/```yaml\n(.*?)```/s.exec(guide)?.[1] ?? ''));
    const network = { name: 'shop-encrypted', driver_opts: { encrypted: 'true' } };
    expect([warnings, file]).toMatchObject([[], { networks: { default: network } }]);
  });

  it('warns that a network without the overlay driver is not encrypted, and leaves it unchanged', () => {
    const { file, warnings } = serviceWith({}, { networks: { default: { driver_opts: { encrypted: '' } } } });
    expect(JSON.stringify(warnings)).toMatch(/not encrypted.*driver: overlay/);
    expect(file).toEqual(serviceWith({}).file);
  });

  it.each([
    [{ environment: { A: '{{.x}}', B: null, C: '' } }, { environment: { A: '{{"{{"}}.x}}', C: '' } }],
    [{ entrypoint: [], command: 'a' }, { entrypoint: [''] }],
    [{ extra_hosts: ['a=[::1]'] }, { extra_hosts: ['a:::1'] }],
    [
      { scale: 2, mem_limit: '1g', cpu_quota: 50_000 },
      { deploy: { replicas: 2, resources: { limits: { cpus: '0.5', memory: '1073741824' } } } },
    ],
    [{ platform: 'linux/arm64/v8' }, { deploy: { placement: { constraints: ['node.platform.arch==aarch64'] } } }],
    [
      { shm_size: '1m', tmpfs: '/t' },
      {
        volumes: [
          { type: 'tmpfs', target: '/t' },
          { type: 'tmpfs', target: '/dev/shm', tmpfs: { size: 2 ** 20 } },
        ],
      },
    ],
    [{ container_name: 'www' }, { networks: { default: { aliases: ['www'] } } }],
    [
      { ports: ['80-81:90-91/udp', '[::]:80:90/udp'] },
      { ports: [{ published: 80, target: 90, protocol: 'udp' }, { published: 81 }] },
    ],
    [{ restart: 'on-failure:3' }, { deploy: { restart_policy: { condition: 'on-failure', max_attempts: 3 } } }],
    [{ restart: 'unless-stopped' }, { deploy: { restart_policy: { condition: 'any' } } }],
    [{ healthcheck: CHECK }, { healthcheck: { retries: 60 }, deploy: { restart_policy: { condition: 'any' } } }],
    [{ healthcheck: CHECK, deploy: { replicas: 2 } }, { healthcheck: { retries: 3 } }],
    [{ healthcheck: { test: 'curl http://web:80/' } }, { hostname: 'web' }],
    [{ healthcheck: { test: 'pg_isready -U web' } }, { hostname: 'shop-web-{{.Task.Slot}}' }],
    [
      { volumes: ['/cache'] },
      { volumes: [{ type: 'volume', source: 'web_cache' }], deploy: { labels: { 'skep.data': 'home' } } },
    ],
    [{ volumes: ['/srv/a:/a'] }, { deploy: { labels: { 'skep.data': 'home' } } }],
    [
      { volumes: ['/a'], deploy: { labels: ['skep.data=discard'] } },
      { deploy: { labels: { 'skep.data': 'discard' } } },
    ],
  ])('translates %j', (keys, expected) => {
    const { web, errors, warnings } = serviceWith(keys);
    expect([errors, warnings]).toEqual([[], []]);
    expect(web).toMatchObject(expected);
  });

  it.each([
    [{ cpu_shares: 5 }, 'cpu_shares'],
    [{ build: '.' }, '--build or --push'],
    [{ security_opt: ['no-new-privileges:true'] }, 'no-new-privileges'],
    [{ network_mode: 'host' }, 'network_mode'],
    [{ network_mode: 'bridge' }, 'default network'],
    [{ restart: 'no' }, 'drain'],
    [{ volumes: ['/var/run/docker.sock:/var/run/docker.sock'] }, 'only the node'],
    [{ environment: { URL: 'https://shop.example.com' }, healthcheck: { test: 'curl $$URL/up' } }, 'public name'],
    [{ networks: { default: { priority: 5 } } }, 'priority'],
  ])('warns about %j', (keys, text) => {
    expect(serviceWith(keys)).toMatchObject({ errors: [], warnings: [expect.stringContaining(text)] });
  });

  it.each([
    [{ privileged: true }, '"privileged: !reset null"'],
    [{ image: null, build: '.' }, 'run skep deploy'],
    [{ security_opt: ['seccomp:unconfined'] }, 'security options'],
    [{ network_mode: 'service:db' }, 'network_mode'],
    [{ networks: { default: { ipv4_address: '10.0.0.2' } } }, 'ipv4_address'],
    [{ ports: ['10.0.0.1:80:80'] }, 'one address'],
    [{ ports: ['1000-2000:1000-2000'] }, 'at most 100'],
    [{ ports: ['80-90:80'] }, 'single published port'],
    [{ entrypoint: '' }, 'set command'],
    [{ depends_on: ['db'] }, 'not declared'],
    [{ volumes: ['./data:/data'] }, 'under data'],
    [{ volumes: ['~/data:/data'] }, 'home directory'],
    [{ volumes: ['data:/data'] }, 'not declared'],
    [{ deploy: { resources: { reservations: { devices: [{ capabilities: ['gpu'] }] } } } }, 'devices'],
  ])('refuses %j', (keys, text) => {
    expect(serviceWith(keys).errors).toEqual([expect.stringMatching(/^compose\.yaml:\d+:\d+: service web: /)]);
    expect(serviceWith(keys).errors[0]).toContain(text);
  });

  it.each([
    '127.0.0.1:5432:5432',
    '127.1.2.3:5432:5432',
    '[::1]:5432:5432',
    '5432',
    { target: 5432, published: 5432, host_ip: '127.0.0.1', mode: 'host' },
  ])('never publishes %j', (port) => {
    const { web, warnings } = serviceWith({ ports: [port] });
    expect([web.ports, warnings.length]).toEqual([undefined, 1]);
  });

  it.each([[{ internal: true }], [{ driver_opts: { 'com.docker.network.bridge.host_binding_ipv4': '127.0.0.1' } }]])(
    'publishes no port of a service whose only network has %j',
    (back) => {
      const { web, warnings } = serviceWith({ ports: ['6379:6379'], networks: ['back'] }, { networks: { back } });
      expect([web.ports, warnings.join()]).toEqual([undefined, expect.stringContaining('not published')]);
    },
  );

  it('publishes the port of a service that also has an ordinary network', () => {
    const networks = { back: { internal: true } };
    expect(serviceWith({ ports: ['80:80'], networks: ['back', 'default'] }, { networks }).web.ports).toHaveLength(1);
  });

  it('makes a job of a dependency that must complete, whatever its restart policy', () => {
    const { web, file } = serviceWith(
      { healthcheck: CHECK, restart: 'always' },
      waiter('service_completed_successfully'),
    );
    expect(web).toMatchObject({
      healthcheck: { disable: true },
      deploy: { labels: { 'skep.one-shot': 'true' }, restart_policy: { condition: 'on-failure' } },
    });
    expect(file.services.app?.depends_on).toEqual(['web']);
  });

  it("keeps an image's health check only if a service waits for it", () => {
    expect(serviceWith({}, waiter('service_healthy')).web.healthcheck).toEqual({ retries: 120 });
    expect(serviceWith({}, waiter('service_started')).web.healthcheck).toEqual({ disable: true });
  });

  it('gives the target of a link its alias, and refuses a name with two targets', () => {
    const linked = serviceWith({ links: ['db:mysql'] }, { services: { db: { image: 'db' } } });
    expect([linked.web.depends_on, linked.file.services.db?.networks]).toEqual([
      ['db'],
      { default: { aliases: ['mysql'] } },
    ]);
    expect(serviceWith({ container_name: 'db' }, { services: { db: { image: 'db' } } }).errors).toHaveLength(1);
  });

  it('turns a bridge into an overlay, and drops what no service uses', () => {
    const { file } = serviceWith(
      { networks: ['back'] },
      { networks: { back: { driver: 'bridge', internal: true }, other: null }, volumes: { unused: null } },
    );
    expect([file.networks, file.volumes]).toEqual([{ back: { internal: true } }, {}]);
  });

  it('delivers a directory as one config for each file, and a private key as a secret', () => {
    const files = {
      'conf/a.ini': 'a',
      'conf/sub/run.sh': '#!/bin/sh',
      'conf/empty': '',
      'conf/.gitkeep': '',
      'conf/tls.key': '-----BEGIN EC PRIVATE KEY-----',
      'conf/hidden/b': 'b',
    };
    const { web, file, generated, errors } = serviceWith(
      { volumes: ['./conf:/etc/app:ro'], tmpfs: '/etc/app/hidden' },
      {},
      files,
    );
    expect(errors).toEqual([]);
    expect(web).toMatchObject({
      volumes: [{ type: 'tmpfs', target: '/etc/app', read_only: true }, { target: '/etc/app/hidden' }],
      configs: [
        { target: '/etc/app/a.ini', mode: 0o444 },
        { target: '/etc/app/empty' },
        { target: '/etc/app/sub/run.sh', mode: 0o555 },
      ],
      secrets: [{ target: '/etc/app/tls.key' }],
    });
    const empty = Object.values(file.configs ?? {}).find((config) => config.template_driver === 'golang');
    expect(generated.get(empty?.file ?? '')?.length).toBeGreaterThan(0);
  });

  it('refuses a directory of more than 100 files, and an empty file that a service may write', () => {
    const many = Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`site/${i}`, 'a']));
    expect(serviceWith({ volumes: ['./site:/site:ro'] }, {}, many).errors).toEqual([
      expect.stringContaining('more than 100 files'),
    ]);
    expect(serviceWith({ volumes: ['./acme.json:/acme.json'] }, {}, { 'acme.json': '' }).errors).toHaveLength(1);
  });

  it('turns data directories into volumes, whether or not they exist, and pins all their users', () => {
    const rest = { services: { reader: { image: 'reader', volumes: ['./volumes/db:/db:ro'] } } };
    const translate = (files = {}) =>
      serviceWith({ volumes: ['./volumes/db:/db'] }, rest, files, { data: ['./volumes'] });
    const { file, files } = translate({ 'volumes/db/rows': 'private' });
    expect([file, [...files.keys()]]).toEqual([translate().file, ['/specs/compose.yaml']]);
    expect(Object.values(file.services)).toMatchObject(
      Array(2).fill({
        volumes: [{ type: 'volume', source: 'volumes_db' }],
        deploy: { labels: { 'skep.data': 'home' } },
      }),
    );
  });

  it.each([
    ['one inside another', ['./a:/a', './a/b:/b'], {}],
    ['two that would share a volume', ['./a/b.c:/a', './a/b_c:/b'], {}],
    ['a file', ['./a/db.sqlite:/db.sqlite'], { 'a/db.sqlite': 'rows' }],
  ])('refuses as data %s', (_, volumes, files) => {
    expect(serviceWith({ volumes }, {}, files, { data: ['./a'] }).errors).not.toEqual([]);
  });

  it('does not count a tmpfs volume as data', () => {
    const { web, file } = serviceWith({ tmpfs: ['/run:exec,uid=5'] });
    expect(Object.values(file.volumes ?? {})).toMatchObject([
      { driver_opts: { type: 'tmpfs', o: 'noexec,nosuid,nodev,exec,uid=5' } },
    ]);
    expect(web.deploy?.labels).toBeUndefined();
  });

  it('lists each kind of warning once, with its services', () => {
    const services = { a: { image: 'a', cpuset: '0' }, b: { image: 'b', cpuset: '1' } };
    expect(projectOf({ 'compose.yaml': { services } }).warnings).toEqual([expect.stringContaining(': a, b: cpuset')]);
  });
});
