import { describe, expect, it } from 'vitest';
import { type ProjectFiles, projectOf } from './support/project.ts';

const SOCKET = '/var/run/docker.sock:/var/run/docker.sock:ro';
const web = { image: 'web', labels: ['traefik.enable=true'] };

function warningsOf(proxy: object, files: ProjectFiles = {}): string {
  const services = { web, proxy: { image: 'traefik:v3', volumes: [SOCKET], ...proxy } };
  return projectOf({ 'compose.yaml': { services }, ...files }).warnings.join('\n');
}
const withFile = (name: string) => ({ volumes: [SOCKET, `./${name}:/etc/traefik/${name}`] });

describe("a service's Traefik labels", () => {
  it.each<[object, ProjectFiles?]>([
    [{ command: ['--providers.swarm.endpoint=unix:///var/run/docker.sock'] }],
    [{ command: '--providers.docker --providers.docker.swarmMode=true' }],
    [{ environment: { TRAEFIK_PROVIDERS_SWARM: 'true' } }],
    [withFile('traefik.yml'), { 'traefik.yml': 'providers:\n  swarm: {}\n' }],
    [withFile('traefik.toml'), { 'traefik.toml': '[providers.swarm]\n' }],
    [{ volumes: [SOCKET, './conf:/etc/traefik:ro'] }, { 'conf/traefik.yaml': 'providers:\n  swarm: {}\n' }],
  ])('are warned about with the Swarm provider in %j', (proxy, files) =>
    expect(warningsOf(proxy, files)).toContain('web: Traefik'),
  );

  it.each<[object, ProjectFiles?]>([
    [{ command: ['--providers.docker=true'] }],
    [{ command: ['--providers.docker.swarmMode=false'] }],
    [withFile('traefik.yml'), { 'traefik.yml': 'providers:\n  docker: {}\n  # swarmMode: true\n' }],
  ])('are left alone with the Docker provider in %j, whose socket gets advice that works', (proxy, files) => {
    const warnings = warningsOf(proxy, files);
    expect(warnings).not.toMatch(/deploy\.labels|mode: global/);
    expect(warnings).toContain('to the same node');
  });

  it('are left alone if the proxy belongs to another project', () =>
    expect(projectOf({ 'compose.yaml': { services: { web } } }).warnings).toEqual([]));
});
