import { join } from 'node:path';
import { expect } from 'vitest';
import { type Document, parseDocument } from 'yaml';
import { DEFAULT_RESTIC_IMAGE } from '../../../src/model/cluster-spec/backups-schema.ts';
import { ON_SERVER } from '../../../src/model/commands.ts';
import { buildOnce } from '../engine/build-once.ts';
import { runAdvice } from '../run-advice.ts';
import { reportOn } from './installed.ts';
import { startNewcomerSite } from './newcomer.ts';

const ENTRYPOINT = 'ENTRYPOINT ["/entry"]';
const SPEC = 'clusters/prod.yaml';
export const POLL = { timeout: 180_000, interval: 3_000 };

export type GrowingSite = Awaited<ReturnType<typeof startGrowingSite>>;

/** A newcomer's site with the steps that docs/guides/more-servers.md repeats for each change of the servers. */
export async function startGrowingSite(name: string, servers: readonly string[], bare: readonly string[]) {
  const restic = await buildOnce('data-image', 'restic');
  const site = await startNewcomerSite(name, servers, bare);
  const { engine, hosts } = site;
  const on = (server: string, script: string) => hosts.on(server, 'sh', '-c', script);
  const neighbor = (host: number): string => hosts.addressOf('s1').replace(/\d+$/, String(host));
  const nodes = (via: string) => on(via, "docker node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'");

  async function importImage(server: string, tar: string, image: string, changes: readonly string[] = []) {
    await engine.docker('cp', tar, `${server}:/image.tar`);
    await hosts.docker(server, 'import', ...changes.flatMap((change) => ['--change', change]), '/image.tar', image);
  }

  /** Runs the firewall command that skep printed on each of these servers. */
  async function limitPorts(printed: string, admitted: readonly string[]): Promise<void> {
    const command = ON_SERVER.limitSwarmPorts(admitted.map(hosts.addressOf), 4789);
    await Promise.all(admitted.map((server) => runAdvice(printed, command, (line) => on(server, line))));
  }

  return {
    ...site,
    on,
    neighbor,
    nodes,
    importImage,
    limitPorts,
    login: (server: string): string => `root@${hosts.addressOf(server)}`,
    /** Gives a server the images of restic and of the test service, since there is no registry. */
    async supplyImages(server: string): Promise<void> {
      await importImage(server, restic, DEFAULT_RESTIC_IMAGE, [ENTRYPOINT]);
      await engine.docker('cp', join(site.laptop, '../service.tar'), `${server}:/service.tar`);
      await site.loadImage(server);
    },
    /** Starts a restic server, and returns the URL of its repository. */
    async startRepository(): Promise<string> {
      await engine.docker('import', '--change', ENTRYPOINT, restic, 'store');
      const serve = ['store', 'rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
      await engine.docker('run', '-d', '--name', 'store', '--network', 'hosts-1', '--ip', neighbor(200), ...serve);
      return `rest:http://${neighbor(200)}:8000/`;
    },
    editSpec(edit: (document: Document) => unknown): void {
      const document = parseDocument(site.read(SPEC));
      edit(document);
      site.write(SPEC, document.toString());
    },
    /** Types a `skep init` that leads to these servers, and runs its firewall command before the question that follows it. */
    async init(line: string, after: readonly string[]): Promise<string> {
      const beforeAnswer = async (text: string) => text.includes('/etc/swarm.rules') && limitPorts(text, after);
      const printed = await site.type(line, { beforeAnswer });
      expect(printed).toContain('✓ The firewall rules');
      return printed;
    },
    /** Raft has exactly these three servers, and each runs a controller. */
    async expectManagers(managers: readonly string[], hostnames = managers): Promise<void> {
      const listed = await nodes(managers[0] ?? '');
      expect(listed.match(/^\w+(?= Ready (Leader|Reachable)$)/gm), listed).toEqual(hostnames);
      expect(listed).not.toContain('Unreachable');
      const roles = await Promise.all(managers.map(async (server) => (await reportOn(site, server))?.role));
      expect(roles.sort()).toEqual(['leader', 'standby', 'standby']);
    },
    /** Those of the servers that run a container of the service. */
    async serversRunning(service: string, among: readonly string[]): Promise<readonly string[]> {
      const ids = await Promise.all(among.map((server) => hosts.docker(server, 'ps', '-qf', `name=^${service}\\.`)));
      return among.filter((_, i) => ids[i] !== '');
    },
  };
}
