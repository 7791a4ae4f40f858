import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { delimiter, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { tarOf } from '../../../src/docker/tar.ts';
import { sha256 } from '../../../src/model/hash.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { shippedImageName } from '../../../src/model/shipped-images.ts';
import { exportOf } from '../../../src/operations/deploy/build/export-image.ts';
import { sendImages } from '../../../src/operations/deploy/build/send-images.ts';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';
import { aNode, aStatus, putStatus } from '../support/status-builder.ts';

const IMAGE = 'registry.example.com/web:live';
const DIGEST = `sha256:${'d'.repeat(64)}`;
const CONFIG = '{"rootfs": {"diff_ids": ["layer"]}}';

const DOCKER = `#!/bin/sh
here=\${0%/*}
echo "$*" >>"$here/calls"
case "$1 $2" in
  'buildx bake') [ "$3" != --help ] || exec cat "$here/help"; cat >/dev/null; cat "$here/log" >&2
    [ ! -e "$here/failure" ] || { cat "$here/failure" >&2; rm "$here/failure"; exit 1; }
    for each; do case $each in --file=*) cat "\${each#*=}" >>"$here/calls" ;; esac; done
    while [ -e "$here/paused" ]; do sleep 0.1; done
    while [ "$1" != --metadata-file ]; do shift; done; echo '{}' >"$2" ;;
  'image inspect') echo '{"Id": "built"}' ;;
  save*) cat "$here/image.tar" ;;
  push*) [ ! -e "$here/denied" ] || { echo denied >&2; exit 1; }; echo 'live: digest: ${DIGEST} size: 1' ;;
esac
`;

/** A project with `build`, a docker client that only pretends, and the nodes w1 and w2. */
async function aProjectWithNodes(build: unknown = '.', rest: object = {}) {
  const compose = (user: string) => JSON.stringify({ services: { web: { build, image: IMAGE, user } }, ...rest });
  const files = { 'compose.yaml': compose('1'), 'compose.override.yaml': '{}' };
  const project = await aProject(files, specOf('prod', 'provider: local'));
  const { dir, context } = project.harness;
  await project.put('bin', { docker: DOCKER, calls: '', log: '', help: '--allow' });
  chmodSync(join(dir, 'bin/docker'), 0o755);
  const manifest = JSON.stringify([{ Config: 'config', Layers: ['layer'] }]);
  const archive = tarOf({ config: CONFIG, layer: 'x', 'manifest.json': manifest });
  writeFileSync(join(dir, 'bin/image.tar'), archive);
  /** The nodes whose disks are full. */
  const full = new Set<string>();
  const hooks = {
    /** It may close the connection, or delay the response. */
    onLoad: async (_node: string, _socket: Socket): Promise<unknown> => undefined,
    onRequest: (_url: string): unknown => undefined,
  };
  for (const node of ['w1', 'w2']) {
    const server = createServer((request, response) => {
      const path = new URL(request.url ?? '', 'http://engine').pathname;
      hooks.onRequest(request.url ?? '');
      const send = (body: unknown, status = 200) =>
        void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
      request.resume().on('end', async () => {
        if (path.endsWith('/images/load')) await hooks.onLoad(node, request.socket);
        if (path.endsWith('/images/load'))
          return send(full.has(node) ? { error: 'no space left' } : { stream: `Loaded image ID: ${DIGEST}\n` });
        if (path.endsWith('/images/json')) return send([]);
        if (!path.endsWith('/json')) return send({ Arch: 'amd64' });
        return path.includes('d'.repeat(64)) ? send({ RootFS: { Layers: ['layer'] } }) : send({}, 404);
      });
    });
    await new Promise<void>((resolve) => server.listen(join(dir, node), resolve));
    onTestFinished(() => void server.close());
  }
  const reach = async (_: string, node: string) => ok(connect(join(dir, node)));
  Object.assign(context, { provider: async () => ({ reach, close: async () => {} }) });
  Object.assign(context.env, { PATH: join(dir, 'bin') + delimiter + process.env.PATH });
  await putStatus(dir, aStatus('prod', { provider: 'local', nodes: [aNode('w1'), aNode('w2')] }));
  return {
    ...project,
    full,
    hooks,
    edit: () => project.put('My.Shop', { 'compose.yaml': compose('2') }),
    written: () => ['prod.yaml', 'stacks/myshop/compose.yaml', 'stacks/myshop/.skep-copied.json'].map(project.read),
    calls: () => readFileSync(join(dir, 'bin/calls'), 'utf8'),
    pushes: () => readFileSync(join(dir, 'bin/calls'), 'utf8').match(/.*push.*/g) ?? [],
    built: () => project.spec().stacks[0].built.web,
  };
}

it('exports an image once, although buildx reports no digest and two nodes need it', async () => {
  const { deploy, calls, output } = await aProjectWithNodes();
  await deploy('--yes', '--build');
  expect([calls().match(/^save /gm)?.length, output().match(/^Sent /gm)?.length]).toEqual([1, 2]);
});

it.each([
  ['failed to prepare extraction snapshot "extract-1 sha256:a": parent snapshot sha256:b does not exist: not found', 2],
  ['process "/bin/sh -c false" did not complete successfully', 1],
])('after the failure %j, builds %i times', async (error, builds) => {
  const { deploy, put, calls, output } = await aProjectWithNodes();
  await put('bin', { failure: `ERROR: ${error}\n` });
  await deploy('--yes', '--build');
  expect([calls().match(/^buildx bake /gm)?.length, output().includes('Sent ')]).toEqual([builds, builds === 2]);
});

it('checks for buildx in a later release only if the build fails', async () => {
  const { deploy, put, calls, output } = await aProjectWithNodes();
  await deploy('--yes', '--build');
  await deploy('--yes');
  expect(calls().match(/^buildx version/gm)).toHaveLength(1);
  await put('bin', { docker: DOCKER.replace('case "$1 $2" in', '$& buildx*) exit 1 ;;') });
  await deploy('--yes');
  expect(output()).toContain('install docker-buildx-plugin');
});

it('leaves no line for each node on a terminal', async () => {
  const { deploy, harness, output } = await aProjectWithNodes();
  Object.assign(harness.context.stderr, { isTTY: true });
  await deploy('--yes', '--build');
  expect(output()).toContain('\rSent the image of web');
  expect(output()).not.toMatch(/Sent .*\n/);
});

it('builds identical sections once', async () => {
  const { deploy, put, calls, spec } = await aProjectWithNodes();
  const services = { web: { build: '.' }, worker: { build: { context: '.' } }, api: { build: { target: 'api' } } };
  await put('My.Shop', { 'compose.yaml': JSON.stringify({ services }) });
  await deploy('--yes');
  expect(/^buildx bake .* -- (.*)/m.exec(calls())?.[1]?.split(' ').sort()).toEqual(['api', 'web']);
  expect(Object.keys(spec().stacks[0].built).sort()).toEqual(['api', 'web', 'worker']);
});

it('repeats a transfer whose connection has dropped', async () => {
  const { deploy, hooks, harness, output } = await aProjectWithNodes();
  const loads: string[] = [];
  hooks.onLoad = async (node, socket) => node === 'w1' && loads.push(node) === 1 && socket.destroy();
  // The pause before the second attempt passes at once.
  const { clock } = harness;
  const sleep = (ms: number, signal?: AbortSignal) =>
    ms === 1_000 && loads.length === 1 ? Promise.resolve() : clock.sleep(ms, signal);
  Object.assign(harness.context, { clock: { ...clock, sleep } });
  await deploy('--yes', '--build');
  expect([loads, output()]).toEqual([['w1', 'w1'], expect.stringContaining('Sent the image of web to w1')]);
});

it('reports on a terminal that a node is still unpacking an image', async () => {
  const { deploy, hooks, harness, output } = await aProjectWithNodes();
  Object.assign(harness.context.stderr, { isTTY: true });
  hooks.onLoad = async (node) => {
    if (node !== 'w1') return;
    await expect.poll(output).toContain('Sent the image of web to w2');
    await harness.clock.step(4_000);
  };
  await deploy('--yes', '--build');
  expect(output()).toContain('\rWaiting for w1 to unpack the image of web');
});

it("redacts build secrets from the shell and from a file in the build's output, also on a terminal", async () => {
  const secrets = { token: { environment: 'TOKEN' }, key: { file: 'api.txt' } };
  const { deploy, put, harness, output } = await aProjectWithNodes({ secrets: ['token', 'key'] }, { secrets });
  await put('My.Shop', { 'api.txt': 'key-4711\n' });
  await put('bin', { log: '#5 refused hunter2 and key-4711\n' });
  Object.assign(harness.context.env, { TOKEN: 'hunter2' });
  Object.assign(harness.context.stderr, { isTTY: true });
  await deploy('--yes', '--build');
  expect(output()).toMatch(/#5 refused \$\{token\} and \$\{api\.txt\}/);
});

it("warns about a context's private files after the build's output, next to the question", async () => {
  const { deploy, put, harness } = await aProjectWithNodes();
  await put('My.Shop', { 'master.key': 'secret' });
  await put('bin', { log: '#5 DONE\n' });
  await deploy('--yes', '--build');
  expect(harness.stderr.text()).toMatch(/#5 DONE.*^\/master\.key$/ms);
});

describe('a build with privileges', () => {
  it('gets them, and the plan names them', async () => {
    const { deploy, calls, output } = await aProjectWithNodes({ network: 'host', ssh: ['default'] });
    await deploy('--yes', '--build');
    expect(calls()).toContain('--allow=network.host --allow=ssh');
    expect(output()).toMatch(/Stack myshop has.*build of web .*network\.host, ssh/s);
  });

  it.each([
    [{ ssh: ['default'] }, undefined, false],
    [{ network: 'host' }, 'host', false],
    [{ network: 'none' }, 'none', false],
    [{ privileged: true }, undefined, true],
  ])('such as %j runs as in skep 0.9 with a buildx that has no --allow', async (build, network, isWarned) => {
    const { deploy, put, calls, output } = await aProjectWithNodes(build);
    await put('bin', { help: '' });
    expect(await deploy('--yes', '--build')).toBe(WRITTEN);
    expect(calls()).not.toContain('--allow');
    expect(/"web":{"build":.*"network":"(\w+)"/.exec(calls())?.[1]).toBe(network);
    expect(output().includes('this buildx ignores privileged')).toBe(isWarned);
  });
});

it.each([
  [[], ['w1']],
  [['w1'], ['w2']],
  [['w1', 'w2'], []],
])(
  'with a controller on its own AWS instance, and the full nodes %j, sends an image to %j',
  async (failing, expected) => {
    const { harness, full } = await aProjectWithNodes();
    for (const node of failing) full.add(node);
    const lines: string[] = [];
    const provider = { reach: async (_: string, node: string) => ok(connect(join(harness.dir, node))) };
    const context = {
      ...harness.context,
      print: (line: string) => lines.push(line),
      warn() {},
      nodes: async () => ({ provider }),
    };
    const draft = {
      request: { cluster: 'prod' },
      current: { spec: { provider: 'aws', controller: { runsOn: 'Instance' } } },
    };
    const image = {
      name: shippedImageName('shop', 'amd64', sha256(CONFIG)),
      services: ['web'],
      id: 'built',
      nodes: ['w1', 'w2'].map((machine) => ({ machine: machine as MachineId, arch: 'amd64', isRequired: true })),
      archive: exportOf('built', harness.dir, harness.context),
    };
    const failure = await sendImages([image], draft as never, context as never).catch((error: Error) => error.message);
    expect(lines.map((line) => /to (w\d)/.exec(line)?.[1])).toEqual(expected);
    expect(failure).toEqual(expected.length > 0 ? undefined : expect.stringMatching(/ECR.*--push/));
  },
);

describe('a transfer that fails', () => {
  it.each([[['w2']], [['w1', 'w2']]])('on %j writes nothing, in the first run or a later one', async (nodes) => {
    const { deploy, full, edit, written, isUntouched, output, built } = await aProjectWithNodes();
    for (const node of nodes) full.add(node);
    expect([await deploy('--yes', '--build'), isUntouched()]).toEqual([1, true]);
    expect(output()).toMatch(/Cannot send the image of web to w2: no space left.*Nothing was written/s);
    full.clear();
    await deploy('--yes', '--build');
    expect(built()).toContain(sha256(CONFIG).slice(0, 16));
    const before = written();
    await edit();
    for (const node of nodes) full.add(node);
    expect([await deploy('--yes'), written()]).toEqual([1, before]);
  });

  it('on a node that is then drained, as its error advises, is only a warning', async () => {
    const { deploy, full, output, harness, built } = await aProjectWithNodes();
    full.add('w2');
    await deploy('--yes', '--build');
    expect(output()).toContain('node update --availability drain w2');
    const nodes = [aNode('w1'), aNode('w2', { state: 'drained' })];
    await putStatus(harness.dir, aStatus('prod', { provider: 'local', nodes }));
    await deploy('--yes', '--build');
    expect(built()).toContain(sha256(CONFIG).slice(0, 16));
  });

  it('to a registry writes nothing', async () => {
    const { deploy, put, isUntouched, output } = await aProjectWithNodes();
    await put('bin', { denied: '' });
    expect([await deploy('--yes', '--push'), isUntouched()]).toEqual([1, true]);
    expect(output()).toContain(`Cannot push ${IMAGE}: denied`);
  });
});

it('builds again if the nodes no longer have the architecture of the last build', async () => {
  const { deploy, put, read, built } = await aProjectWithNodes();
  await deploy('--yes', '--build');
  await put('clusters', { 'prod.yaml': read('prod.yaml').replace('/amd64:', '/arm64:') });
  expect([await deploy('--yes'), built()]).toEqual([WRITTEN, expect.stringContaining('/amd64:')]);
});

it('checks the plan while a later build runs, and cancels the build for a mistake', async () => {
  const { deploy, put, written, output } = await aProjectWithNodes();
  await deploy('--yes', '--build');
  const before = written();
  await put('bin', { paused: '' });
  await put('My.Shop', { 'compose.override.yaml': '{} # ClusterSpec' });
  const code = await deploy('--yes');
  expect([code, written(), output().match(/^Building web for/gm)?.length], output()).toEqual([2, before, 2]);
});

it('reads a pulled image on a node while the build runs', async () => {
  const { deploy, put, hooks, harness } = await aProjectWithNodes();
  const services = { web: { build: '.' }, cache: { image: 'memcached:1' } };
  await put('My.Shop', { 'compose.yaml': JSON.stringify({ services }) });
  await put('bin', { paused: '' });
  hooks.onRequest = (url) => url.includes('cache') && rmSync(join(harness.dir, 'bin/paused'), { force: true });
  expect(await deploy('--yes')).toBe(WRITTEN);
});

describe('skep deploy pushes', () => {
  it('only after its question, and in later runs without the flag', async () => {
    const { deploy, answers, pushes, built, output } = await aProjectWithNodes();
    answers.push('n', 'y');
    await deploy('--push');
    expect([pushes(), output()]).toEqual([[], expect.stringContaining(`new digest:\n  ${IMAGE}`)]);
    expect([await deploy('--push'), built()]).toEqual([WRITTEN, `${IMAGE}@${DIGEST}`]);
    await deploy('--yes', '--no-build');
    await deploy('--yes');
    expect(pushes()).toEqual([`push ${IMAGE}`, `push ${IMAGE}`]);
  });

  it('nothing because set-image has named a digest', async () => {
    const { deploy, harness, pushes, built } = await aProjectWithNodes();
    await deploy('--yes', '--build');
    expect(await harness.run('set-image', 'prod', 'myshop_web', `${IMAGE}@${DIGEST}`)).toBe(0);
    await deploy('--yes');
    expect([pushes(), built()]).toEqual([[], expect.stringMatching(/^127\.0\.0\.1:0\//)]);
  });

  it('nothing if the spec has changed during the question', async () => {
    const { deploy, harness, put, read, pushes } = await aProjectWithNodes();
    const ask = () => put('clusters', { 'prod.yaml': `${read('prod.yaml')}# edited` }).then(() => 'y');
    Object.assign(harness.context, { ask });
    expect([await deploy('--push'), pushes()]).toEqual([1, []]);
  });
});
