import { describe, expect, it } from 'vitest';
import { aProject, specOf } from '../support/compose-project.ts';

const THREE_NODES = specOf('prod').replace('count: 1', 'count: 3');

describe('the plan of skep deploy', () => {
  it('says that a data directory starts empty, although a stopped Compose project leaves no trace of it', async () => {
    const { deploy, output } = await aProject({
      'compose.yaml': 'services: {web: {image: web, volumes: [./data:/data]}}',
    });
    await deploy('--yes');
    expect(output()).toMatch(/empty volumes.*from-compose\.md:\n {2}\.\/data\n/);
  });

  it('says once that the data is on one node, and names each new path that the nodes must have', async () => {
    const composeOf = (...binds: readonly string[]) => {
      const web = { image: 'web', volumes: ['/etc/localtime:/etc/localtime:ro', ...binds] };
      return JSON.stringify({ services: { web, db: { image: 'db', volumes: ['/data'] } } });
    };
    const { deploy, put, output } = await aProject({ 'compose.yaml': composeOf('/srv/a:/a') }, THREE_NODES);
    await deploy('--yes');
    await put('My.Shop', { 'compose.yaml': composeOf('/srv/a:/a', '/srv/b:/b:ro') });
    await deploy('--yes');
    expect(output().match(/The data of .*|does not create \S+/g)).toEqual([
      expect.stringMatching(/of db stays on one node.* Losing that node stops the application/),
      'does not create /srv/a.',
      'does not create /srv/b.',
    ]);
  });

  it('does not say so of a volume that a service with a placement rule reads', async () => {
    const nginx = {
      image: 'nginx',
      volumes: ['b:/b:ro'],
      deploy: { placement: { constraints: ['node.role==manager'] } },
    };
    const services = { db: { image: 'db', volumes: ['a:/a'] }, web: { image: 'web', volumes: ['b:/b'] }, nginx };
    const { deploy, output } = await aProject(
      {
        'compose.yaml': JSON.stringify({ services, volumes: { a: {}, b: {} } }),
      },
      THREE_NODES,
    );
    await deploy('--yes');
    expect(output()).toContain('The data of db stays on one node');
    expect(output()).toContain('between the nodes unencrypted');
  });
});
