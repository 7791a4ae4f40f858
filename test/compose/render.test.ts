import { chmod, cp, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { RunProgram } from '../../src/base/run-program.ts';
import { createRenderer, describeStackError } from '../../src/compose/render.ts';
import { fileToDeploy } from '../../src/compose/stack-file.ts';
import type { StackDeclaration } from '../../src/model/cluster-spec/stacks-schema.ts';
import { agreeing } from '../controller/stacks/support/agreeing.ts';
import { removeFolder } from '../support/remove-folder.ts';

const STACK: StackDeclaration = {
  name: 'shop',
  compose: ['shop.yaml'],
  env: 'shop.env',
  after: [],
  registryAuth: false,
  images: 'Keep',
  drift: 'Correct',
  timeout: '10m',
};

describe('the files of a stack', () => {
  let specs = '';
  let runs: { readonly program: string; readonly env: Readonly<Record<string, string>> }[] = [];
  /** Stands in for `docker stack config`: the file as it is, which is JSON here. */
  let output = '';
  const run: RunProgram = async (program, _, { env }) => {
    runs.push({ program, env });
    return { code: 0, stdout: Buffer.from(program === 'sops' ? 'A=opened' : output), stderrSummary: '' };
  };
  const rendered = async (renderer: ReturnType<typeof createRenderer>) => {
    const result = await renderer.render('demo shop', STACK, join(specs, 'demo.yaml'), new AbortController().signal);
    if (!result.ok) throw new Error(result.problem);
    return result.value;
  };
  const open = () => createRenderer(specs, agreeing(run), async () => Buffer.from('A=opened'));

  beforeEach(async () => {
    specs = await mkdtemp(join(tmpdir(), 'skep-'));
    runs = [];
    output = JSON.stringify({
      version: '3.3', // which knows no names of secrets
      services: { web: { image: 'web', secrets: [{ source: 'token' }], environment: { PRICE: '5$', NONE: null } } },
      secrets: { token: { file: join(specs, 'token') } },
    });
    for (const [name, text] of Object.entries({
      'shop.yaml': '',
      'shop.env': 'TAG=7\nPATH=their own\nLD_PRELOAD=x.so',
      token: 'one',
    }))
      await writeFile(join(specs, name), text);
  });
  afterEach(() => removeFolder(specs));

  it('are rendered once, and again only when one of them changes', async () => {
    const renderer = open();
    const first = await rendered(renderer);
    await rendered(renderer);
    expect(runs, 'what it printed is compared with what it makes of that').toHaveLength(2);
    expect(await renderer.changed()).toEqual([]);
    await writeFile(join(specs, 'token'), 'other');
    expect(await renderer.changed()).toEqual(['demo shop']);
    const second = await rendered(renderer);
    expect(runs).toHaveLength(4);
    expect(second.desired.hash).not.toBe(first.desired.hash);
    expect(second.file.secrets?.token?.name).toMatch(/^shop_token-[0-9a-f]{10}$/);
  });

  async function unpackAgain(): Promise<void> {
    await cp(specs, `${specs}.new`, { recursive: true });
    await removeFolder(specs);
    await rename(`${specs}.new`, specs);
  }

  it('are not rendered again when a push replaces them with equal copies', async () => {
    const renderer = open();
    await rendered(renderer);
    await unpackAgain();
    expect(await renderer.changed()).toEqual([]);
    await rendered(renderer);
    expect(runs).toHaveLength(2);
    await chmod(join(specs, 'token'), 0o700);
    expect(await renderer.changed()).toEqual(['demo shop']);
  });

  it('are rendered again if one of them changed while docker read it', async () => {
    const editing: RunProgram = async (...args) => {
      await writeFile(join(specs, 'shop.yaml'), '# edited');
      return run(...args);
    };
    const renderer = createRenderer(specs, agreeing(editing), async () => Buffer.of());
    await rendered(renderer);
    expect(await renderer.changed()).toEqual(['demo shop']);
  });

  it('are rendered again after a failure, even if a push changes none of them', async () => {
    await writeFile(join(specs, 'shop.env'), 'A=ENC[AES256_GCM,data:x]\nsops_version=3.9.0');
    const renderer = createRenderer(specs, agreeing(run), () => Promise.reject(new Error('no key')));
    await expect(rendered(renderer)).rejects.toThrow('no key');
    await unpackAgain();
    expect(await renderer.changed()).toEqual(['demo shop']);
  });

  it('can read only the variables of their own env file, and none that configures the docker client', async () => {
    await rendered(open());
    expect(runs[0]?.env).toEqual({ PATH: 'their own', TAG: '7' });
  });

  it('are not rendered until their variables are available', async () => {
    const renderer = open();
    await rm(join(specs, 'shop.env'));
    await expect(rendered(renderer)).rejects.toThrow(`the env file ${join(specs, 'shop.env')} does not exist`);
    await writeFile(join(specs, 'shop.env'), 'TAG=7');
    expect(await renderer.changed()).toEqual(['demo shop']);
    expect((await rendered(renderer)).values).toEqual({ TAG: '7' });
  });

  it('have their variables decrypted when sops encrypted them', async () => {
    await writeFile(join(specs, 'shop.env'), 'A=ENC[AES256_GCM,data:x]\nsops_version=3.9.0');
    await rendered(open());
    expect(runs[0]?.env).toEqual({ A: 'opened' });
  });

  it('are rejected outside the specs directory', async () => {
    output = JSON.stringify({ services: {}, configs: { keys: { file: '/root/.ssh/id_ed25519' } } });
    await expect(rendered(open())).rejects.toThrow('/root/.ssh/id_ed25519 is outside of');
  });

  it('are passed to docker with every $ escaped, and with the declared state in a label', async () => {
    const { file, desired } = await rendered(open());
    const kept = { shop_web: { replicas: 4, constraints: ['node.id!=n1'], labels: { 'skep.drain.from': 'n1' } } };
    expect(JSON.parse(fileToDeploy('shop', file, kept, ['shop_web'])).services.web).toMatchObject({
      environment: { PRICE: '5$$', NONE: null },
      deploy: {
        replicas: 4,
        labels: { 'skep.deployed': desired.services[0]?.hash, 'skep.drain.from': 'n1' },
        placement: { constraints: ['node.id!=n1'] },
      },
    });
    expect(fileToDeploy('shop', file, kept, ['shop_web'])).not.toMatch(/version/);
  });

  it('have their values redacted from docker errors', async () => {
    await writeFile(join(specs, 'shop.env'), 'PW=s3cret\nTAG=1');
    const stderrSummary = 'invalid mount s3cret in version 1';
    const refuse: RunProgram = async () => ({ code: 1, stdout: Buffer.of(), stderrSummary });
    const renderer = createRenderer(specs, refuse, async () => Buffer.of());
    await expect(rendered(renderer)).rejects.toThrow(`invalid mount \${PW} in version 1`);
  });

  it('never reveal the content of a file that docker reads directly, and are rendered again when it is fixed', async () => {
    const path = join(specs, 'app.env');
    await writeFile(path, 'A=1\nhorse battery 4711"');
    const stderr = `invalid env file (${path}): variable 'horse battery 4711"' contains whitespaces`;
    const refuse: RunProgram = async () => ({ code: 1, stdout: Buffer.of(), stderrSummary: stderr.slice(-20), stderr });
    const renderer = createRenderer(specs, refuse, async () => Buffer.of());
    await expect(rendered(renderer)).rejects.toThrow(
      /^app.env:2: expected NAME=value on a single line, without export$/,
    );
    expect(await renderer.changed()).toEqual([]);
    await writeFile(path, 'A=1\n');
    expect(await renderer.changed()).toEqual(['demo shop']);
  });

  it('are rejected with a remedy when docker cannot read their encoding', async () => {
    const save = (text: string, encoding: BufferEncoding) => writeFile(join(specs, 'shop.yaml'), text, encoding);
    for (const [text, encoding] of [
      ['# Käse', 'latin1'],
      ['# cheese', 'utf16le'],
    ] as const) {
      await save(text, encoding);
      await expect(rendered(open())).rejects.toThrow('shop.yaml is not UTF-8 text: save it as UTF-8');
    }
    await save('\uFEFF# Käse', 'utf16le');
    expect((await rendered(open())).desired.services).toHaveLength(1);
  });

  it('are rendered as soon as a docker client is available', async () => {
    let isThere = false;
    const none = Object.assign(new Error('spawn docker ENOENT'), { code: 'ENOENT', path: 'docker' });
    const later: RunProgram = (...what) => (isThere ? run(...what) : Promise.reject(none));
    const renderer = createRenderer(specs, later, async () => Buffer.of());
    await expect(rendered(renderer)).rejects.toThrow('install docker-cli');
    isThere = true;
    expect((await rendered(renderer)).desired.services).toHaveLength(1);
  });

  it('are rejected when docker would alter a value', async () => {
    const printed = 'services:\n  web:\n    environment:\n      COMMIT: new-form\n    image: web\n';
    const change: RunProgram = async (_, args) => {
      const stdout = args.includes('-') ? printed.replace('new-form', '"new-form"') : printed;
      return { code: 0, stdout: Buffer.from(stdout), stderrSummary: '' };
    };
    await expect(rendered(createRenderer(specs, change, async () => Buffer.of()))).rejects.toThrow(
      'shop.yaml:1: services.web.environment.COMMIT cannot be passed to docker unchanged: put the value in a config or a secret',
    );
  });

  it('preserve a limit of zero, which docker omits', async () => {
    output = JSON.stringify({
      services: { web: { image: 'web', ulimits: { core: {}, nproc: 5, nofile: { hard: 9 } } } },
    });
    const { file } = await rendered(open());
    expect(file.services.web?.ulimits).toEqual({ core: { soft: 0, hard: 0 }, nproc: 5, nofile: { soft: 0, hard: 9 } });
  });

  it('get a new version when the content of an explicitly named secret changes', async () => {
    output = JSON.stringify({
      services: { web: { image: 'web', secrets: [{ source: 'token' }] } },
      secrets: { token: { name: 'token_v1', file: join(specs, 'token') } },
    });
    const renderer = open();
    const first = await rendered(renderer);
    await writeFile(join(specs, 'token'), 'other');
    const second = await rendered(renderer);
    expect(second.desired.hash).not.toBe(first.desired.hash);
    expect(second.file.secrets?.token).toMatchObject({
      name: 'token_v1',
      labels: { 'skep.content': expect.any(String) },
    });
  });
});

it('an aborted operation has an error message, although its error code is a number', () => {
  const { reason } = AbortSignal.abort();
  expect(describeStackError(reason)).toBe('This operation was aborted');
});
