// @ts-check
// Gives skep and Kamal the same project, deploys its first version over HTTPS, and lists each tool's commands.
import { readFileSync } from 'node:fs';
import { packProxy, packRegistry } from './images.mjs';
import { BASE_IMAGE, NO_REGISTRY } from './lab.mjs';

/**
 * @typedef {import('./lab.mjs').Lab} Lab
 * @typedef {{ version: string, commit: string }} Release
 * @typedef {object} Tool
 * @property {string} name also that of its server
 * @property {string} project its directory on the laptop
 * @property {{ address: string, port: number, host: string, ca: string[] }} site
 * @property {number} commits how many versions were committed
 * @property {Release[]} releases the retained versions, of which the last one runs
 * @property {{ deploy: string, logs: string, exec: string, rollback(commit: string): string }} commands
 */

/** Both tools retain at least this many versions for a rollback, including the running one. */
const RETAINED = 4;
/** The health check has Docker's default timing. */
const DOCKERFILE = `FROM ${BASE_IMAGE}
COPY version /version
HEALTHCHECK CMD ["wget", "-qO/dev/null", "http://127.0.0.1/up"]
CMD ["/bin/app"]`;

/**
 * Commits a one-line change.
 * @param {Lab} lab
 * @param {Tool} tool
 */
export async function commitVersion(lab, tool) {
  const version = `v${tool.commits++}`;
  const script = 'cd "$1"; echo "$2" >version; git add .; git commit -qm "$2"; git rev-parse HEAD';
  const commit = await lab.onLaptop(script, tool.project, version);
  tool.releases = [...tool.releases, { version, commit }].slice(-RETAINED);
  return version;
}

/** @type {(lab: Lab, name: string, commands: Tool['commands']) => Promise<Tool>} */
async function createProject(lab, name, commands) {
  const project = `/projects/${name}`;
  await lab.writeOnLaptop(`${project}/Dockerfile`, DOCKERFILE);
  await lab.writeOnLaptop(`${project}/.dockerignore`, '/.git');
  await lab.onLaptop('git init -q "$1"', project);
  const site = { address: lab.addressOf(name), port: 443, host: `${name}.test`, ca: lab.acme.roots };
  return { name, project, site, commits: 0, releases: [], commands };
}

/**
 * @param {Lab} lab
 * @param {Tool} skep
 * @param {{ hasVolume?: boolean }} options
 */
export function writeComposeFile(lab, { project }, { hasVolume = false } = {}) {
  // The test engines' kernel has no IPVS, which virtual IPs need.
  const web = { build: '.', restart: 'unless-stopped', deploy: { endpoint_mode: 'dnsrr' } };
  const content = hasVolume
    ? { services: { web: { ...web, volumes: ['data:/data'] } }, volumes: { data: {} } }
    : { services: { web } };
  return lab.writeOnLaptop(`${project}/compose.yaml`, JSON.stringify({ name: 'shop', ...content }));
}

/** @param {Lab} lab */
export async function setUpSkep(lab) {
  const { acme } = lab;
  const skep = await createProject(lab, 'skep', {
    deploy: 'skep deploy --yes',
    rollback: (commit) => `skep rollback prod --to ${commit.slice(0, 8)}`,
    logs: 'skep logs web',
    exec: 'skep exec web -- cat /version',
  });
  const { project, site, commands } = skep;
  const https = { image: `${NO_REGISTRY}/caddy:test`, acme: acme.acme };
  const authority = readFileSync(acme.controllerEnv.NODE_EXTRA_CA_CERTS, 'utf8');
  await lab.on('skep', 'mkdir -p /etc/ssl/certs; echo "$1" >>/etc/ssl/certs/ca-certificates.crt', authority);
  await lab.importImage('skep', acme.proxyTar, https.image);
  await acme.addRecord(site.host);
  await writeComposeFile(lab, skep);
  await lab.onLaptop(`cd ${project}; skep init root@${site.address} --yes-i-know prod >&2`);
  await lab.onLaptop(`echo "  https: $1" >>${project}/clusters/prod.yaml`, JSON.stringify(https));
  await commitVersion(lab, skep);
  await lab.onLaptop(
    `cd ${project}; ${commands.deploy} --route ${site.host}=web:80 --acme-email ${acme.acme.email} >&2`,
  );
  return skep;
}

/**
 * Kamal gets a certificate of its own, because it can order one only from Let's Encrypt. It uses its local registry, which
 * runs on the laptop from the image `registry:3`.
 * @param {Lab} lab
 * @param {string} proxy the path of kamal-proxy
 */
export async function setUpKamal(lab, proxy) {
  const kamal = await createProject(lab, 'kamal', {
    deploy: 'kamal deploy',
    rollback: (commit) => `kamal rollback ${commit}`,
    logs: 'kamal app logs',
    exec: 'kamal app exec --reuse "cat /version"',
  });
  const { project, site, commands } = kamal;
  // Kamal takes the proxy's version from its tag, and refuses an old one.
  const run = { registry: NO_REGISTRY, repository: 'kamal-proxy', version: 'v99.0.0' };
  const proxyImage = `${run.registry}/${run.repository}:${run.version}`;
  await lab.importImage('kamal', await packProxy(lab.directory, proxy), proxyImage, 'ENV HOME=/home/kamal-proxy');
  const serve = 'CMD ["/bin/registry", "serve", "/registry.yml"]';
  await lab.importImage('laptop', await packRegistry(lab.directory), 'registry:3', serve);
  const [certificate, key] = lab.acme.ownCertificate(site.host).split(/(?=-----BEGIN PRIVATE)/);
  const settings = {
    service: 'shop',
    image: 'shop',
    servers: { web: [site.address] },
    registry: { server: 'localhost:5555' },
    proxy: { host: site.host, ssl: { certificate_pem: 'CERTIFICATE', private_key_pem: 'KEY' }, run },
    // The default driver needs BuildKit's image from a registry.
    builder: { arch: process.arch === 'x64' ? 'amd64' : 'arm64', driver: 'docker' },
  };
  await lab.writeOnLaptop('/root/certificate', certificate);
  await lab.writeOnLaptop('/root/key', key);
  await lab.writeOnLaptop(`${project}/.kamal/secrets`, 'CERTIFICATE=$(cat /root/certificate)\nKEY=$(cat /root/key)');
  await lab.writeOnLaptop(`${project}/config/deploy.yml`, JSON.stringify(settings));
  await commitVersion(lab, kamal);
  await lab.onLaptop(`cd ${project}; ${commands.deploy} >&2`);
  return kamal;
}
