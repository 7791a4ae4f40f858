import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { firstToken } from '../../src/web/access.ts';
import { openWeb } from '../../src/web/open-web.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { createWebHarness, TOKENS } from './support/web-harness.ts';

const NGINX = { description: 'nginx of user 33', mayBeProxy: true };

describe('read access', () => {
  it.each([
    ['this host', {}, 200],
    ['another host', { from: '10.0.0.7' }, 401],
    ['another host with a token', { from: '10.0.0.7', as: 'eye' }, 200],
    ['a proxy on this host that forwards for others', { headers: { 'x-forwarded-for': '10.0.0.7' } }, 401],
    ['a proxy on this host that speaks HTTP/1.0, such as nginx before 1.29.7', { httpVersion: '1.0' }, 401],
    ['a proxy on this host that looks like a browser', { through: NGINX }, 401],
    ['the same proxy with a token', { through: NGINX, as: 'eye' }, 200],
    ['a site whose name resolves to this host', { headers: { host: 'evil.example:7537' } }, 401],
    ['this host with a stale cookie', { headers: { cookie: 'skep-7537=unknown' } }, 200],
  ] as const)('%s', async (_, overrides, status) => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    for (const path of ['/', '/clusters/demo', '/api/clusters'])
      expect((await harness.ask(path, overrides)).status).toBe(status);
  });

  it('logs once that a possible proxy needs a token', async () => {
    const said: unknown[] = [];
    const harness = await createWebHarness({ sink: { emit: (code, data) => void said.push(code, data?.what) } });
    for (const path of ['/', '/metrics']) expect((await harness.ask(path, { through: NGINX })).status).toBe(401);
    expect(said).toEqual(['SKP506', expect.stringMatching(/^nginx of user 33 .*Authorization: Bearer.*web-token$/)]);
  });

  it('reveals nothing about the host to an unauthenticated client', async () => {
    const harness = await createWebHarness();
    for (const path of ['/', '/clusters/demo', '/token', '/?token=wrong', '/api/clusters', '/metrics']) {
      const answer = await harness.ask(path, { from: '10.0.0.7' });
      expect(answer.status).toBe(401);
      expect(await answer.text()).not.toContain(harness.dir);
    }
  });

  it('does not accept the credentials of the proxy or of another application as authentication', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    const cookie = `skep-7537=${TOKENS.ada}`;
    for (const authorization of ['Bearer of-the-proxy', 'Basic YWRhOng=', `Bearer ${TOKENS.eye}`]) {
      const headers = { cookie, authorization };
      expect(await harness.text('/clusters/demo/do/pause', { from: '10.0.0.7', headers })).toContain('name="key"');
    }
  });

  it('is not required for the health check', async () => {
    const harness = await createWebHarness();
    expect((await harness.ask('/healthz', { from: '10.0.0.7' })).status).toBe(200);
  });
});

describe('a link with a token', () => {
  it("sets a cookie scoped to the UI's path, and removes the token from the URL", async () => {
    const harness = await createWebHarness();
    const answer = await harness.ask(`/?token=${TOKENS.ada}`, { from: '10.0.0.7' });
    expect([answer.status, answer.headers.get('location')]).toEqual([303, './']);
    const set = answer.headers.get('set-cookie') ?? '';
    expect(set).toMatch(/^skep-7537=a+; .*HttpOnly; SameSite=Lax$/);
    expect(set).not.toContain('Path');
    const cookie = set.split(';')[0] ?? '';
    expect((await harness.ask('/', { from: '10.0.0.7', headers: { cookie } })).status).toBe(200);
  });

  it('redirects to any page with the rest of its URL, and sets the cookie for all pages', async () => {
    const harness = await createWebHarness();
    const ada = `token=${TOKENS.ada}`;
    const deep = await harness.ask(`/clusters/demo?${ada}&q=web%201`, { from: '10.0.0.7' });
    const first = new URL(deep.headers.get('location') ?? '', 'http://ops/skep/clusters/demo');
    expect([first.pathname, deep.headers.get('set-cookie')]).toEqual(['/skep/', null]);
    const answer = await harness.ask(`/${first.search}`, { from: '10.0.0.7' });
    expect([answer.status, answer.headers.get('location')]).toEqual([303, './clusters/demo?q=web+1']);
    const filter = await harness.ask(`/?${ada}&q=web`, { from: '10.0.0.7' });
    expect(filter.headers.get('location')).toBe('./?q=web');
    expect((await harness.ask(`/api/clusters?${ada}`, { from: '10.0.0.7' })).status).toBe(401);
  });

  it('sets the cookie below a private path on loopback, where other ports would receive it', async () => {
    const harness = await createWebHarness();
    const first = await harness.ask(`/?token=${TOKENS.ada}&q=web`);
    expect(first.headers.get('set-cookie')).toMatch(/^skep-7537=; Max-Age=0; /);
    const target = first.headers.get('location') ?? '';
    expect(target).toMatch(/^\.\/~[\w-]{22}\/\?/);
    const second = await harness.ask(target.slice(1));
    expect(second.headers.get('set-cookie')).toMatch(/^skep-7537=a+; Max-Age=\d+; HttpOnly; SameSite=Lax$/);
    expect(second.headers.get('location')).toBe('./?q=web');
  });

  it('asks for a valid token when its token is wrong', async () => {
    const harness = await createWebHarness();
    const answer = await harness.ask('/?token=nonsense');
    expect(answer.status).toBe(401);
    expect(await answer.text()).toContain('not valid');
  });
});

describe('the token form', () => {
  const STRANGER = { from: '10.0.0.7' } as const;

  it('sends the token in the body, which proxies do not log, and redirects to the requested page', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    const page = await harness.text('/clusters/demo?x=1', STRANGER);
    expect(page).toMatch(/<form method="post"[^>]* action="token"/);
    const [, next = ''] = /name="next" value="([^"]*)"/.exec(page) ?? [];
    const answer = await harness.ask('/token', { ...STRANGER, form: { next, token: ` ${TOKENS.ada} ` } });
    expect([answer.status, answer.headers.get('location')]).toEqual([303, './clusters/demo?x=1']);
    expect(answer.headers.get('set-cookie')).toMatch(/^skep-7537=a+; /);
  });

  it('keeps its target after a wrong token, and returns a read-only user to the action', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    const wrong = await harness.ask('/token', { ...STRANGER, form: { next: 'clusters/demo', token: 'nonsense' } });
    expect([wrong.status, await wrong.text()]).toEqual([401, expect.stringContaining('value="clusters/demo"')]);
    const [, link = ''] = /href="(token[^"]*)"/.exec(await harness.text('/clusters/demo/do/pause')) ?? [];
    expect(await harness.text(`/${link}`)).toContain('name="next" value="clusters/demo/do/pause"');
  });

  it('shows who is signed in, and signs out', async () => {
    const harness = await createWebHarness();
    const cookie = `skep-7537=${TOKENS.ada}`;
    const page = await harness.text('/token', { ...STRANGER, headers: { cookie } });
    expect(page).toContain('You are signed in as <b>ada</b>, with read-write access.');
    expect(page).toContain('Sign out');
    expect(await harness.text('/token')).not.toContain('Sign out');
    const out = await harness.ask('/token', { ...STRANGER, headers: { cookie }, form: {} });
    expect(out.headers.get('set-cookie')).toMatch(/^skep-7537=; Max-Age=0; /);
  });

  it('is linked from every page', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    expect(await harness.text('/')).toContain('href="token?next=">Enter a token to make changes');
    for (const as of ['ada', 'eye'] as const)
      expect(await harness.text('/clusters/demo', { as })).toContain('href="token?next=clusters%2Fdemo">Your token');
  });

  it.each(['https://evil.example/', '//evil.example', '/\\\\evil.example', '../../neighbour', 'java\tscript:alert(1)'])(
    'never redirects to another site: %s',
    async (next) => {
      const harness = await createWebHarness();
      const answer = await harness.ask('/token', { ...STRANGER, form: { next, token: TOKENS.ada } });
      const at = new URL(answer.headers.get('location') ?? '', 'https://ops.example/skep/token');
      expect(at.href).toMatch(/^https:\/\/ops\.example\/skep\//);
    },
  );
});

it('a token may contain any character except a space, even in a link', async () => {
  const harness = await createWebHarness();
  const token = 'ab+cd/ef==%41&#gh';
  await writeFile(join(harness.dir, 'web-token'), `act ada ${token}\n`);
  const web = await openWeb({ host: '127.0.0.1', port: 0 }, harness.needs, 'ada');
  onTestFinished(() => web?.close());
  const { search } = new URL(web?.link ?? '');
  for (const link of [search, '?token=ab+cd/ef==%2541%26%23gh']) {
    expect((await harness.ask(`/${link}`, { from: '10.0.0.7' })).status).toBe(303);
  }
});

describe('the token file', () => {
  it('may be saved on Windows, and may have names of several words', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    const lines = `# ours\r\n\r\nact Ada  Lovelace ${TOKENS.ada}\r\nview eye ${TOKENS.eye}\r\n`;
    await writeFile(join(harness.dir, 'web-token'), Buffer.from(`\uFEFF${lines}`, 'utf16le'));
    const json = { kind: 'pause' };
    expect((await harness.ask('/api/clusters/demo/intents', { as: 'ada', json })).status).toBe(202);
    expect(harness.left).toMatchObject([{ intent: { by: 'Ada Lovelace' } }]);
    expect(harness.told).toEqual([]);
  });

  it('is reported once when invalid, with the line number and without the secret', async () => {
    const said: unknown[] = [];
    const harness = await createWebHarness({ sink: { emit: (code, data) => void said.push(code, data?.what) } });
    const file = join(harness.dir, 'web-token');
    await writeFile(
      file,
      `act ada ${TOKENS.ada}\nadmin bob ${TOKENS.eye}\nact ada ${TOKENS.eye} ${TOKENS.proxy}\nact eve short\n`,
    );
    for (const _ of [1, 2]) expect((await harness.ask('/', { as: 'eye', from: '10.0.0.7' })).status).toBe(401);
    expect(said).toEqual([
      'SKP505',
      expect.stringMatching(/web-token: line 2 is invalid: .*; line 3 is invalid: .*; line 4 is invalid/),
    ]);
    expect(String(said)).not.toMatch(/eeee|pppp|short/);
  });
});

it('the first token is generated once, and is readable only by its owner', async () => {
  const { dir } = await createWebHarness();
  const file = join(dir, 'own-token');
  const token = await firstToken(file, 'ada');
  expect(await readFile(file, 'utf8')).toBe(`act ada ${token}\n`);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect(await firstToken(file, 'bob')).toBe(token);
  await writeFile(file, ''); // as a full disk leaves it
  expect(await firstToken(file, 'ada')).toMatch(/^[\w-]{32}$/);
});
