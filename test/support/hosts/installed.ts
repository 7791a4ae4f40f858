import { stringify } from 'yaml';
import type { CopyReport } from '../../../src/model/installed/copy-report.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { type CommandResult, MANAGERS_SERVICE_IMAGE, type ManagersSite } from './managers.ts';

/** Observations of an installed skep that do not go through the laptop's commands. */

export const UNIT = 'skep-controller';

/** Null unless the unit is running and has written a report. */
export async function reportOn({ hosts }: Pick<ManagersSite, 'hosts'>, server: string): Promise<CopyReport | null> {
  const script = `systemctl -q is-active ${UNIT} && cat /var/lib/skep-controller/status/_copy.json`;
  return hosts.on(server, 'sh', '-c', script).then(JSON.parse, () => null);
}

export const leaderAmong = (
  site: Pick<ManagersSite, 'hosts'>,
  servers: readonly string[],
  limitMs = 30_000,
): Promise<string> =>
  eventually(`one of ${servers.join(', ')} leads`, limitMs, async () => {
    const reports = await Promise.all(servers.map((server) => reportOn(site, server)));
    return reports.find((report) => report?.role === 'leader')?.machine ?? null;
  });

/** Everything on a server that an installation may touch. */
export const footprintOf = ({ hosts }: ManagersSite, server: string): Promise<string> =>
  hosts.on(
    server,
    'sh',
    '-c',
    [
      'find /opt /usr/local/bin /etc/systemd/system /root /home -printf "%p %y %m %u\\n" | sort',
      'ls /var/lib; ls /run | grep skep',
      'cat /etc/passwd /etc/group /root/.ssh/authorized_keys /home/*/.ssh/authorized_keys 2>/dev/null',
      'systemctl list-units --all --plain --no-legend "skep*"; pgrep -l node',
      // A stack's saved deployments stay with the cluster record, for the next controller.
      'docker config ls --format "{{.Name}}" 2>/dev/null | grep -v "^skep-shop-"; true',
    ].join('; '),
  );

/** Declares the stack `shop`, whose service `shop_web` has the variable VERSION. */
export function writeShop(site: ManagersSite, version: string, more: Readonly<Record<string, unknown>> = {}): void {
  const web = {
    image: MANAGERS_SERVICE_IMAGE,
    command: ['sleep', '100000'],
    environment: { VERSION: version },
    deploy: { update_config: { monitor: '1s' }, placement: { constraints: ['node.role==manager'] } },
  };
  const { services, ...rest } = more;
  site.write('clusters/shop.yaml', stringify({ services: { web, ...(services as object) }, ...rest }));
  const spec = site.read('clusters/prod.yaml');
  if (!spec.includes('stacks:'))
    site.write('clusters/prod.yaml', `${spec}  stacks:\n    - {name: shop, compose: [shop.yaml]}\n`);
}

/** The variables of `shop_web`, according to Docker on this manager. */
export const shopEnvOn = ({ hosts }: ManagersSite, manager: string): Promise<string> =>
  hosts.docker(manager, 'service', 'inspect', '--format', '{{.Spec.TaskTemplate.ContainerSpec.Env}}', 'shop_web');

/** Types a command line that skep printed, and rejects unless it succeeds. */
export const typeOnLaptop =
  (site: ManagersSite, ...more: readonly string[]) =>
  async (line: string): Promise<CommandResult> => {
    const result = await site.skep(...line.split(' ').slice(1), ...more);
    if (result.code !== 0) throw new Error(`${line} exited with ${result.code}:\n${result.text}`);
    return result;
  };
