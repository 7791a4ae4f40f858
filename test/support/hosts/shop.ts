import { expect } from 'vitest';
import { stringify } from 'yaml';
import { importServer, volumeOf } from '../databases/servers.ts';
import { eventually } from '../engine/docker-oracle.ts';
import type { startAcmeLab } from '../real-cluster/acme-lab.ts';
import { CADDY } from '../real-cluster/routed-cluster.ts';
import { type GrowingSite, POLL } from './growing-site.ts';
import type { startWritingClient } from './writing-client.ts';

/** A site with PostgreSQL, uploads and a route, for `startWritingClient`. */

type AcmeLab = Awaited<ReturnType<typeof startAcmeLab>>;

export const HOST = 'shop.test';
export const WEB_IMAGE = '127.0.0.1:1/web:1';
/** Stores an upload and then its row, or lists the rows that have their upload. */
const APP = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
sql() { /usr/lib/postgresql/17/bin/psql -qAt -h db -U postgres -c "create table if not exists rows (id int); $1" 2>/dev/null; }
case $QUERY_STRING in
  version) echo "$VERSION" ;;
  rows) for id in $(sql 'select id from rows'); do [ ! -e "/uploads/$id" ] || echo "$id"; done ;;
  *) echo >"/uploads/$QUERY_STRING" && sql "insert into rows values ($QUERY_STRING)" && echo stored ;;
esac
`;
const SERVE =
  'mkdir -p /site/cgi-bin; printenv APP >/site/cgi-bin/app; chmod +x /site/cgi-bin/app; echo shop >/site/index.html; trap exit TERM; busybox httpd -f -p 8080 -h /site & wait';

/** @param version omitted if the project builds the image, whose Dockerfile then sets it */
export function composeFileOf({ version }: { readonly version?: string }): string {
  // The kernel of the tests has no IPVS.
  const deploy = { endpoint_mode: 'dnsrr' };
  const web = {
    ...(version ? { image: WEB_IMAGE } : { build: '.' }),
    command: ['sh', '-c', SERVE],
    environment: {
      APP: APP.split('$').join('$$'),
      VERSION: version,
      PGPASSWORD: '$DB_PASSWORD',
      PGCONNECT_TIMEOUT: '5',
    },
    volumes: ['uploads:/uploads'],
    deploy: { ...deploy, labels: { 'skep.backup': 'files' } },
  };
  const db = {
    image: 'postgres:17',
    environment: { POSTGRES_PASSWORD: '$DB_PASSWORD' },
    volumes: [`db:${volumeOf('postgres-17')}`],
    deploy,
  };
  return stringify({ name: 'shop', services: { web, db }, volumes: { uploads: null, db: null } });
}

/** Gives a server what it would download, as soon as it has Docker. */
export async function supplyServer(site: GrowingSite, lab: AcmeLab, server: string): Promise<void> {
  await site.engine.docker('cp', lab.controllerEnv.NODE_EXTRA_CA_CERTS, `${server}:/pebble.crt`);
  await site.on(server, 'mkdir -p /etc/ssl/certs && cat /pebble.crt >>/etc/ssl/certs/ca-certificates.crt');
  const importProxy = () => site.on(server, 'docker version').then(() => site.importImage(server, lab.proxyTar, CADDY));
  await eventually(`${server} has Docker`, 600_000, () => importProxy().then(() => true));
  await site.supplyImages(server);
  // The application needs only psql and busybox, so both images have the same files.
  async function importImage(tar: string, image: string, changes: readonly string[]): Promise<void> {
    await site.importImage(server, tar, WEB_IMAGE);
    const container = await site.hosts.docker(server, 'create', WEB_IMAGE, 'postgres');
    await site.hosts.docker(server, 'commit', ...changes.flatMap((change) => ['--change', change]), container, image);
    await site.hosts.docker(server, 'rm', container);
  }
  await importServer({ importImage }, 'postgres-17');
}

/** Waits for further writes, prints the outage since the previous step, and adds the newly missing rows to `lost`. */
export async function endStep(client: ReturnType<typeof startWritingClient>, step: string, lost: Set<string>) {
  const count = client.acknowledged.length;
  await expect.poll(() => client.acknowledged.length, POLL).toBeGreaterThan(count + 5);
  const expected = client.acknowledged.filter((row) => !lost.has(row));
  const listing = await eventually(
    'the site lists its rows',
    60_000,
    async () => (await client.request('/cgi-bin/app?rows')) || null,
  );
  const stored = new Set(listing.split('\n'));
  const missing = expected.filter((row) => !stored.has(row));
  for (const row of missing) lost.add(row);
  const { requests, failed, longestGapMs } = client.endPeriod();
  console.log(
    `${step}: ${failed} of ${requests} requests failed, longest gap ${Math.round(longestGapMs / 1_000)} s, ${missing.length} acknowledged writes lost`,
  );
  return { missing, longestGapMs };
}
