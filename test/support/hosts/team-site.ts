import { setTimeout } from 'node:timers/promises';
import { type Builder, startBuilder } from '../engine/builder.ts';
import { type Actor, createTeam, pageAt, skepIn } from '../team.ts';
import { UNIT } from './installed.ts';
import { startManagersSite } from './managers.ts';

/** A server that `skep init` has set up, and a team that releases to it. */

interface TeamSiteOptions {
  /** More Compose services, besides `web`. */
  readonly services?: object;
  /** An earlier version that sets up the first server. */
  readonly release?: { readonly directory: string; readonly archive: string };
}

/** @param servers the first one gets the cluster */
export async function startTeamSite(
  name: string,
  servers: readonly string[],
  { services, release }: TeamSiteOptions = {},
) {
  const site = await startManagersSite(name, servers, { managers: 0 });
  const { hosts } = site;
  const [first = ''] = servers;
  let builder: Builder | undefined;
  async function down(): Promise<void> {
    await site.down();
    builder?.remove();
  }

  async function init(actor: Actor, server: string): Promise<void> {
    const earlier = server === first ? release : undefined;
    const archive = earlier?.archive ?? (await site.archive());
    await actor.type(
      `skep init root@${hosts.addressOf(server)} -F ${hosts.sshConfig} --archive ${archive} --yes-i-know prod`,
      earlier && { SKEP: skepIn(earlier.directory) },
    );
  }

  /** Writes two rows a second until `stop`, which returns those that the service has acknowledged. */
  function startWriting(server = first) {
    const rows: string[] = [];
    let isStopped = false;
    const writing = (async () => {
      for (; !isStopped; await setTimeout(500)) {
        const row = `${Date.now()}`;
        const url = `http://${hosts.addressOf(server)}:8080/cgi-bin/write?${row}`;
        const request = fetch(url, { signal: AbortSignal.timeout(5_000) });
        if ((await request.then((response) => response.text()).catch(String)) === 'stored\n') rows.push(row);
      }
    })();
    return async function stop(): Promise<readonly string[]> {
      isStopped = true;
      await writing;
      return rows;
    };
  }

  try {
    builder = await startBuilder(site.engine, 'classic', 'skep-manager:28.5');
    const GIT_SSH_COMMAND = `ssh -F ${hosts.sshConfig} -o StrictHostKeyChecking=accept-new`;
    const team = await createTeam(site.laptop, { ...builder.env, GIT_SSH_COMMAND }, services);
    await init(team.ana, first);
    await team.pushProject();
    return {
      ...site,
      ...team,
      down,
      init,
      startWriting,
      page: (server = first) => pageAt(hosts.addressOf(server)),
      rowsOn: async (server: string) =>
        (await hosts.on(server, 'sh', '-c', 'docker exec $(docker ps -qf name=shop_web) cat /data/rows')).split('\n'),
      /** The IDs of all tasks of a service, also of those that have stopped. */
      tasksOf: (service: string, server = first) => hosts.docker(server, 'service', 'ps', '--quiet', service),
      async printControllerLogs(): Promise<void> {
        const script = `journalctl -u ${UNIT} -n 60 -o cat --no-pager; skep status prod`;
        for (const server of servers) console.log(await hosts.on(server, 'sh', '-c', `${script}; true`).catch(String));
      },
    };
  } catch (error) {
    await down();
    throw error;
  }
}

export type TeamSite = Awaited<ReturnType<typeof startTeamSite>>;
