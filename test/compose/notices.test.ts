import { expect, it } from 'vitest';
import { dockerWarningsIn, ecrWarnings, ignoredOptionWarnings } from '../../src/compose/notices.ts';

const file = {
  services: {
    web: { image: 'web', privileged: true, restart: 'always', ports: [{ published: 5432 }] },
    db: { image: 'db', restart: 'always' },
  },
};

it('options that Swarm ignores are reported with their services', () => {
  expect(ignoredOptionWarnings(file)).toEqual(['Swarm ignores these options: privileged of web; restart of db, web']);
  expect(ignoredOptionWarnings({ services: { web: { image: 'web', init: true } } })).toEqual([]);
});

it('all output of a successful docker command is preserved', () => {
  const stderr = [
    `time="2026-12-22T01:00:00Z" level=warning msg="ignoring IP-address (127.0.0.1:5432:5432/tcp) service will listen on '0.0.0.0'"`,
    'Ignoring unsupported options: privileged, restart',
    '',
    'Ignoring deprecated options:',
    '',
    'container_name: Setting the container name is not supported.',
    '',
    'Ignoring unsupported options: restart, news',
    'image registry.example:5000/shop/web:1.2 could not be accessed on a registry to record',
    'its digest. Each node will access registry.example:5000/shop/web:1.2 independently,',
    'possibly leading to different nodes running different',
    'versions of the image.',
    'a warning of the engine',
  ];
  expect(dockerWarningsIn(stderr.join('\n'), file)).toEqual([
    'web publishes port 5432 on all addresses of the nodes, not only on 127.0.0.1: Swarm cannot bind a port to one address. To keep it private, remove the port',
    'Ignoring unsupported options: restart, news',
    'a warning of the engine',
  ]);
});

it('names the services whose image is in ECR, and so needs registryAuth', () => {
  const services = { api: { image: '123456789012.dkr.ecr.eu-west-3.amazonaws.com/api:1' }, web: { image: 'nginx' } };
  expect(ecrWarnings({ services })).toEqual([expect.stringContaining('the image of api from ECR')]);
  expect(ecrWarnings({ services: { web: services.web } })).toEqual([]);
});
