// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { describe, expect, it } from 'vitest';
import { dependencyErrors } from '../../src/compose/refusals/dependency-rules.ts';
import { stackErrors } from '../../src/compose/refusals/stack-rules.ts';
import type { StackFile } from '../../src/compose/stack-file.ts';
import { SERVICE_KEYS } from '../../src/compose/translate/keys.ts';
import { stacksSchema } from '../../src/model/cluster-spec/stacks-schema.ts';
import { renderedProject } from './support/rendered-project.ts';

/**
 * Follows the advice of each refusal. In a project's text, `«A→B»` is the edit that the message names: the project is refused
 * with A, and accepted with B. `--- PATH` starts another file, and the first one is compose.yaml.
 */

type Case = [advice: string, project: string, promised?: object];

function render(project: string, version: '$1' | '$2') {
  const parts = ['compose.yaml', ...project.replace(/«(.*?)→(.*?)»/gs, version).split(/\n--- (\S+)\n?/)];
  const files = Object.fromEntries(parts.flatMap((path, i) => (i % 2 === 0 ? [[path, parts[i + 1] ?? '']] : [])));
  const compose = ['compose.yaml', 'compose.skep.yaml'].filter((path) => path in files);
  const env = ['.env', 'prod.env'].find((path) => path in files);
  const data = project.includes('./state') ? ['./state'] : [];
  const [entry] = stacksSchema.parse([{ name: 'shop', format: 'Compose', edition: 2, compose, env, data }]);
  return renderedProject(entry as NonNullable<typeof entry>, files);
}

async function follow(...[advice, project, promised = {}]: Case): Promise<void> {
  expect(await render(project, '$1')).toMatchObject({ ok: false, problem: expect.stringContaining(advice) });
  const result = await render(project, '$2');
  expect(result.ok ? result.value.file : result.problem).toMatchObject({ services: {}, ...promised });
}

/** A project whose service `web` has these keys. */
const web = (keys: string, rest = '', services = '') => `services: {web: {image: web, ${keys}}, ${services}}\n${rest}`;
const has = (fields: object) => ({ services: { web: fields } });
const times = (count: number, item: (i: number) => string) => Array.from({ length: count }, (_, i) => item(i)).join('');
const DB = 'db: {image: db}';

describe('a project that cannot be loaded is accepted after the advice', () => {
  const chain = times(51, (i) => `s${i + 1}: {extends: s${i}}, `).replace(
    's51: {extends: s50}',
    's51: {extends: «s50→s0»}',
  );
  it.each<Case>([
    ['check its spelling and indentation', '«service→services»: {web: {image: web}}'],
    [
      'top-level Compose key that this version of skep knows: check its spelling and indentation, or start it with x-',
      web('', '«→x-»common: {a: 1}'),
    ],
    ['this version of skep knows: remove it, or start it with x-', web('«→x-»whoever-owns-this: ana')],
    ['did you mean ports?', web('«port→ports»: ["81:80"]'), has({ ports: [{ published: 81 }] })],
    ['declare them under services', 'services: {«→web: {image: web}»}'],
    ['run the model server as a service', web('', '«models: {llm: {model: a}}→»', '«→llm: {image: llm}»')],
    [
      'declare each under services, with the label skep.schedule',
      web(
        '',
        '«jobs: {report: {image: report}}→»',
        '«→report: {image: report, deploy: {labels: {skep.schedule: "@daily"}}}»',
      ),
    ],
    ['use letters, digits, ., - and _', 'services: {"my« →-»web": {image: web}}'],
    ['quote it', web('environment: {A: «2020-01-01→"2020-01-01"»}'), has({ environment: { A: '2020-01-01' } })],
    ['for a literal $ write $$', web('environment: {A: "«$→$$»{"}'), has({ environment: { A: '${' } })],
    ['A requires a value: set it in .env, or', web('user: "${A:?}"', '«→--- .env\nA=7»'), has({ user: '7' })],
    [
      'move large values to files',
      web(`«command: "${'${A}'.repeat(9)}"→volumes: ["./a:/a:ro"]»`, `--- a\nx\n--- .env\nA=${'x'.repeat(1e6)}`),
    ],
    ['remove this include', web('', '«include: [compose.yaml]→»')],
    [
      'copy it into the project',
      web('', `include: ["«https://shop.test/→»db.yaml"]\n--- db.yaml\nservices: {${DB}}`),
      { services: { db: {} } },
    ],
    [
      'merge some of them',
      web(
        '',
        `include: [«${times(100, (i) => `${i}.yaml, `)}→»db.yaml]${times(100, (i) => `\n--- ${i}.yaml\n{}`)}\n--- db.yaml\n{}`,
      ),
    ],
    ['remove this extends', web('«extends: db→»', '', 'db: {extends: web}')],
    ['extend a service nearer to the base', web('', '', `s0: {image: db}, ${chain}`)],
    [
      'correct the name, or name its file',
      web('extends: {service: db«→, file: db.yaml»}', '--- db.yaml\nservices: {db: {user: "7"}}'),
      has({ user: '7' }),
    ],
    ['create it, or correct the path', web('env_file: a.env', '«→--- a.env\nA=1»'), has({ environment: { A: '1' } })],
    ['replace it with the file', web('env_file: a.env', '--- a.env«/b→»\nA=1'), has({ environment: { A: '1' } })],
    ['save it as UTF-8', web('user: "«\0→»7"')],
    ['flatten it', web('', `x-deep: «${'['.repeat(200)}${']'.repeat(200)}→[]»`)],
    ['define it earlier in the same file', `«→x-a: &a "7"\n»${web('user: *a', '«x-a: &a "7"→»')}`, has({ user: '7' })],
    [
      'use fewer aliases',
      web('', `x-0: &a0 [1]\n${times(5, (i) => `x-${i + 1}: &a${i + 1} [«${`*a${i}, `.repeat(10)}→»*a${i}]\n`)}`),
    ],
    ['defined twice: remove one of them', web('«user: "1", →»user: "7"'), has({ user: '7' })],
    [
      'indent them more than its key',
      'services:\n  web:\n    image: web\n    command: "a\n    «→  »b"',
      has({ command: ['a', 'b'] }),
    ],
    ['parenthesis: quote it', web(`command: "echo «(a)→'(a)'»"`), has({ command: ['echo', '(a)'] })],
    [
      'close it, or write the command as a list',
      web(`command: «"echo it's"→[echo, "it's"]»`),
      has({ command: ['echo', "it's"] }),
    ],
    ['give both the same size', web('ports: ["81-«83→82»:91-92"]'), has({ ports: [{ target: 91 }, { target: 92 }] })],
    ['use one up to 65535', web('ports: ["«65536→65535»:80"]')],
    ['items: remove some of them', web(`dns: [«1.1.1.1, →»${'1.1.1.1, '.repeat(1000)}]`)],
  ])('%s', follow);
});

describe('a project that cannot be translated is accepted after the advice', () => {
  const both = 'networks: [a]';
  it.each<Case>([
    ['set image or build', 'services: {web: {user: "7"«→, image: web»}}'],
    [
      'top-level secrets: add it there',
      web('secrets: [a]', '«→secrets: {a: {file: a}}»\n--- a\nx'),
      has({ secrets: [{ source: 'a' }] }),
    ],
    [
      'exactly one of file, content, environment and external',
      web('configs: [a]', 'configs: {a: {content: x«, file: a→»}}\n--- a\nx'),
    ],
    [
      'set it in prod.env',
      web('secrets: [a]', 'secrets: {a: {environment: A}}\n--- prod.env\n«→A=1»'),
      has({ secrets: [{ source: 'a' }] }),
    ],
    [
      'deploy.resources: remove one of them',
      web('«cpus: 1, →»deploy: {resources: {limits: {cpus: 2}}}'),
      has({ deploy: { resources: { limits: { cpus: '2' } } } }),
    ],
    [
      'deploy.replicas: remove one of them',
      web('scale: 2«, deploy: {replicas: 3}→»'),
      has({ deploy: { replicas: 2 } }),
    ],
    ['use 0 or more', web('scale: «-1→0»'), has({ deploy: { replicas: 0 } })],
    ['correct the name, enable the profile', web('depends_on: [«bd→db»]', '', DB), has({ depends_on: ['db'] })],
    [
      'enable the profile',
      web('depends_on: [db]', '«→--- .env\nCOMPOSE_PROFILES=a»', 'db: {image: db, profiles: [a]}'),
      has({ depends_on: ['db'] }),
    ],
    [
      'call localhost instead, in an override file',
      web(
        'healthcheck: {test: "curl https://shop.test"}',
        '«→--- compose.skep.yaml\nservices: {web: {healthcheck: {test: "curl http://localhost"}}}»',
        'db: {image: db, depends_on: {web: {condition: service_healthy}}}',
      ),
      has({ healthcheck: { test: ['CMD-SHELL', 'curl http://localhost'] } }),
    ],
    ['set command', web('entrypoint: []«→, command: run»'), has({ command: ['run'] })],
    [
      '"security_opt: !reset null"',
      web(
        'security_opt: ["seccomp:unconfined"]',
        '«→--- compose.skep.yaml\nservices: {web: {security_opt: !reset null}}»',
      ),
    ],
    ['exclude each other: remove one of them', web(`network_mode: host«, ${both}→»`, 'networks: {a: {}}')],
    [
      'use a network, with internal: true',
      web(`«network_mode: none→${both}»`, 'networks: {a: {internal: true}}'),
      { networks: { a: { internal: true } } },
    ],
    [
      '"network_mode: !reset null"',
      web('network_mode: "service:db"', '«→--- compose.skep.yaml\nservices: {web: {network_mode: !reset null}}»', DB),
      has({ networks: { default: null } }),
    ],
    ['top-level networks: add it there', web(both, '«→networks: {a: {}}»'), has({ networks: { a: null } })],
    ['would also resolve to db: rename one', web('container_name: «db→app»', '', DB)],
    ['remove enable_ipv4', web(both, 'networks: {a: {«enable_ipv4: false→»}}')],
    ['run umask in the entrypoint', web(`«umask: "0027"→entrypoint: [sh, -c, 'umask 0027 && exec web']»`)],
    [
      "always adds the service's name as an alias",
      web('networks: {default: {«use_service_name_alias: false→use_service_name_alias: true»}}'),
    ],
    ['interfaces of a task itself: remove the key', web('networks: {default: {«interface_name: eth7→»}}')],
    ["use the service's name", web('networks: {default: {«ipv4_address: 10.0.0.7→»}}')],
    ['omit the address to publish it on all', web('ports: ["«10.0.0.7:→»81:80"]'), has({ ports: [{ published: 81 }] })],
    [
      'use 127.0.0.1 to keep it private',
      web('ports: ["«10.0.0.7→127.0.0.1»:81:80"]'),
      { services: { web: expect.not.objectContaining({ ports: expect.anything() }) } },
    ],
    [
      'use network_mode: host',
      web('ports: ["1000-2000:1000-2000"]«→, network_mode: host»'),
      { networks: { 'skep-host': { name: 'host' } } },
    ],
    ['write PUBLISHED:80', web('ports: ["81«-89→»:80"]'), has({ ports: [{ published: 81, target: 80 }] })],
    [
      'recursively: remove the key',
      web('volumes: [{type: bind, source: /a, target: /a«, bind: {recursive: disabled}→»}]'),
    ],
    [
      'use one volume for each directory',
      web('volumes: [{type: volume, source: a, target: /a«, volume: {subpath: b}→»}]', 'volumes: {a: {}}'),
    ],
    ['use a volume, a bind or a tmpfs', web('volumes: [{type: «image→bind», source: /a, target: /a}]')],
    ['or an absolute path on the nodes', web('volumes: ["«~→/srv»/a:/a"]'), has({ volumes: [{ source: '/srv/a' }] })],
    [
      'top-level volumes: add it there',
      web('volumes: ["a:/a"]', '«→volumes: {a: {}}»'),
      has({ volumes: [{ source: 'a' }] }),
    ],
    ['for a directory write ./a', web('volumes: ["«→./»a:/a"]', '--- a/b\nx'), has({ configs: [{ target: '/a/b' }] })],
    [
      'device of a bind must be an absolute path',
      web('volumes: ["a:/a"]', 'volumes: {a: {driver_opts: {type: none, o: bind, device: «.→/srv»/a}}}'),
    ],
    ['give it a name', web('volumes: ["web_a:/b", "«→a:»/a"]', 'volumes: {web_a: {}«→, a: {}»}')],
    [
      'mount only the outer one',
      web('volumes: ["./state:/a"«, "./state/b:/b"→»]'),
      has({ volumes: [{ source: 'state' }] }),
    ],
    ['rename either', web('volumes: ["./state:/a", "«state→other»:/b"]', 'volumes: {«state→other»: {}}')],
    [
      'does not exist: add it',
      web('volumes: ["./a.conf:/a.conf"]', '«→--- a.conf\nx»'),
      has({ configs: [{ target: '/a.conf' }] }),
    ],
    ['create ./a/.gitkeep', web('volumes: ["./a:/a:ro"]', '«→--- a/.gitkeep»'), has({ volumes: [{ target: '/a' }] })],
    [
      'stores data in it: mount a volume on its directory instead, or add :ro',
      web('volumes: ["./a:/a«→:ro»"]', '--- a'),
    ],
    [
      'write to it: mount a volume on its directory',
      web('volumes: ["«./a.db:/db/a.db→db:/db»"]', 'volumes: {db: {}}\n--- a.db\nSQLite format 3\0'),
    ],
    [
      'compose.skep.yaml with "volumes: !override []"',
      web(
        'volumes: [".:/app"]',
        `«→--- compose.skep.yaml\nservices: {web: {volumes: !override []}}»${times(100, (i) => `\n--- ${i}\nx`)}`,
      ),
    ],
  ])('%s', follow);

  const refusedKeys = Object.entries(SERVICE_KEYS).flatMap(([key, { result }]) => (result === 'Refused' ? key : []));
  it.each(refusedKeys)('to reset %s', (key) =>
    follow(
      `"${key}: !reset null"`,
      web(`${key}: true`, `«→--- compose.skep.yaml\nservices: {web: {${key}: !reset null}}»`),
    ),
  );
});

describe('a project that the swarm would reject is accepted after the advice', () => {
  const network = (keys: string) => web('networks: [a]', `networks: {a: {${keys}}}`);
  const constraint = (text: string) => web(`deploy: {placement: {constraints: ["${text}"]}}`);
  it.each<Case>([
    ['do not end with - or _', 'services: {«laravel.test→laravel-test»: {image: web}}'],
    ['shorten it', `services: {web«${'b'.repeat(60)}→»: {image: web}}`],
    ['must be lowercase', 'services: {web: {image: «Web→web»}}'],
    ['write it as [REGISTRY/]NAME[:TAG]', 'services: {web: {image: "«https://→»shop.test/web:1"}}'],
    [
      'If one needs a value, set it in .env',
      'services: {web: {image: "web:${TAG}"}}\n--- .env\n«→TAG=7»',
      has({ image: 'web:7' }),
    ],
    ['update_config: remove it', web('deploy: {mode: replicated-job«, update_config: {parallelism: 1}→»}')],
    ['node.hostname or node.labels.NAME', constraint('«node labels→node.labels.zone»==a')],
    ['remove any quotes, commas and =', constraint("node.role==«'manager'→manager»")],
    [
      'mode: host with endpoint_mode dnsrr',
      web('deploy: {endpoint_mode: dnsrr}, ports: [{target: 80, published: 81, mode: «ingress→host»}]'),
    ],
    ['twice: remove one of them', web('ports: [«"81:90", →»"81:80"]'), has({ ports: [{ target: 80 }] })],
    ['choose another port for one of them', web('ports: ["81:80"]', '', 'db: {image: db, ports: ["«81→82»:80"]}')],
    ['remove one of the mounts', web('volumes: ["/a:/a"]«, tmpfs: /a→»'), has({ volumes: [{ type: 'bind' }] })],
    ['remove one of these dependencies', web('depends_on: [db]', '', 'db: {image: db«, depends_on: [web]→»}')],
    ['so remove the driver', network('«driver: macvlan, →»driver_opts: {parent: eth0}')],
    [
      'such as 10.5.0.0/24',
      network('ipam: {config: [{subnet: 10.5.0.0«→/24»}]}'),
      { networks: { a: { ipam: { config: [{ subnet: '10.5.0.0/24' }] } } } },
    ],
    ['with a letter or digit at each end', network('name: «_→»edge')],
    [
      'put it on the nodes, and bind its absolute path',
      web(
        '«secrets: [a]→volumes: ["/srv/a:/run/secrets/a:ro"]»',
        `secrets: {a: {file: a}}\n--- a\n${'x'.repeat(512_000)}`,
      ),
    ],
    ['move it under deploy.labels', web('«→deploy: {»labels: {skep.schedule: "0 3 * * *"}«→}»')],
    [
      'set deploy.mode: replicated-job',
      web('deploy: {labels: {skep.backup-first: db}«→, mode: replicated-job»}', '', DB),
    ],
    [
      'name the service that has the data',
      web('deploy: {mode: replicated-job, labels: {skep.backup-first: «web→db»}}', '', DB),
    ],
  ])('%s', follow);
});

/** The translation never yields these, so only a stack with `format: Stack` can have them. */
describe('a stack file is accepted after the advice', () => {
  const service = (keys: object) => ({ services: { web: { image: 'web', ...keys }, db: { image: 'db' } } });
  const secret = (keys: object) => ({ services: {}, secrets: { a: { file: 'full', ...keys } } });
  const sizes = new Map(Object.entries({ full: 1, empty: 0, missing: null }));
  const errorsOf = (file: object) =>
    [...stackErrors('shop', file as StackFile, sizes), ...dependencyErrors(file as StackFile)].map(
      ({ message }) => message,
    );
  it.each<[string, object, object]>([
    [
      'use 0s or more',
      service({ deploy: { update_config: { delay: '-1s' } } }),
      service({ deploy: { update_config: { delay: '0s' } } }),
    ],
    ['correct the name, or remove it', service({ depends_on: ['bd'] }), service({ depends_on: ['db'] })],
    ['create it, or correct the path', secret({ file: 'missing' }), secret({})],
    ['give it content', secret({ file: 'empty' }), secret({})],
    ['with a letter or digit at each end', secret({ name: '.env' }), secret({ name: 'shop.env' })],
  ])('%s', (advice, refused, followed) =>
    expect([errorsOf(refused), errorsOf(followed)]).toEqual([[expect.stringContaining(advice)], []]),
  );
});
