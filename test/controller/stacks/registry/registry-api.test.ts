import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { resolveTag } from '../../../../src/controller/stacks/registry/registry-api.ts';
import { parseImageName } from '../../../../src/model/image-reference.ts';

const DIGEST = `sha256:${'a'.repeat(64)}`;
const NEVER = new AbortController().signal;
const login = { auth: Buffer.from('me:secret').toString('base64') };
let server: Server | null = null;
afterEach(() => server?.close());

type Answers = (request: IncomingMessage, response: ServerResponse, url: string) => unknown;

/** Asks a registry of the test, which speaks plain HTTP. */
async function asked(answers: Answers, over: object = {}) {
  const seen: string[] = [];
  let port = 0;
  server = createServer((request, response) => {
    seen.push(`${request.method} ${request.url} ${request.headers.authorization ?? '-'}`);
    answers(request, response, `http://127.0.0.1:${port}`);
    response.end();
  });
  await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));
  ({ port } = server.address() as AddressInfo);
  const image = `127.0.0.1:${port}/shop/web:main`;
  const answer = await resolveTag({ image, login, isInsecure: true, now: 0, ...over }, NEVER);
  return { answer, seen };
}
const found: Answers = (_, response) => response.setHeader('docker-content-digest', DIGEST);

it('image references are parsed as docker parses them', () => {
  const hub = 'registry-1.docker.io';
  expect(parseImageName('nginx')).toEqual({ host: hub, repository: 'library/nginx', tag: 'latest' });
  expect(parseImageName('docker.io/me/web:1')).toEqual({ host: hub, repository: 'me/web', tag: '1' });
  expect(parseImageName('r.test:5000/a/b/web')).toEqual({ host: 'r.test:5000', repository: 'a/b/web', tag: 'latest' });
  expect(parseImageName(`r.test/web:1@${DIGEST}`)).toEqual({ host: 'r.test', repository: 'web', tag: '1' });
});

describe('a registry', () => {
  it('is queried with HEAD to resolve a tag', async () => {
    expect(await asked(found)).toEqual({
      answer: { ok: true, digest: DIGEST },
      seen: ['HEAD /v2/shop/web/manifests/main -'],
    });
  });

  it('receives credentials when it requires them', async () => {
    const { answer, seen } = await asked((request, response, url) => {
      if (request.headers.authorization) return found(request, response, url);
      response.statusCode = 401;
      return response.setHeader('www-authenticate', 'Basic realm="r"');
    });
    expect(answer).toEqual({ ok: true, digest: DIGEST });
    expect(seen[1]).toContain(`Basic ${login.auth}`);
  });

  it('may have a separate token server', async () => {
    const { answer, seen } = await asked((request, response, url) => {
      if (request.url?.startsWith('/token')) return response.write('{"token": "t1"}');
      if (request.headers.authorization === 'Bearer t1') return found(request, response, url);
      response.statusCode = 401;
      const scope = 'repository:shop/web:pull';
      return response.setHeader('www-authenticate', `Bearer realm="${url}/token",service="r",scope="${scope}"`);
    });
    expect(answer).toEqual({ ok: true, digest: DIGEST });
    expect(seen[1]).toBe(`GET /token?service=r&scope=repository%3Ashop%2Fweb%3Apull Basic ${login.auth}`);
  });

  it.each([
    [401, {}, /rejected the credentials: run docker login on the controller host/, 0],
    [404, {}, /has no shop\/web:main/, 0],
    [429, { 'retry-after': '90' }, /is rate limiting skep/, 90_000],
    [503, { 'retry-after': '5' }, /returned HTTP 503/, 5_000],
    [200, {}, /returned HTTP 200/, 0],
  ])('that returns HTTP %i is reported with a remedy', async (status, headers, why, waitMs) => {
    const { answer } = await asked((_, response) => response.writeHead(status, headers));
    expect(answer).toEqual({ ok: false, why: expect.stringMatching(why), waitMs });
  });

  it.each([405, 200])(
    'that responds to HEAD with %i and no digest is queried for the manifest, which is then hashed',
    async (status) => {
      const { answer, seen } = await asked(({ method }, response) => {
        if (method === 'HEAD') response.statusCode = status;
        else response.write('{"schemaVersion": 2}');
      });
      const digest = `sha256:${createHash('sha256').update('{"schemaVersion": 2}').digest('hex')}`;
      expect([answer, seen.length]).toEqual([{ ok: true, digest }, 2]);
    },
  );

  it('may redirect to another host, which receives no credentials', async () => {
    const elsewhere: unknown[] = [];
    const other = createServer(({ url, headers }, response) => {
      elsewhere.push(url, headers.authorization);
      response.setHeader('docker-content-digest', DIGEST).end();
    }).listen(0, '127.0.0.1');
    await once(other, 'listening');
    const { answer, seen } = await asked(({ headers, url }, response, here) => {
      if (!headers.authorization) response.writeHead(401, { 'www-authenticate': 'Basic realm="r"' });
      else if (!url?.startsWith('/moved')) response.writeHead(307, { location: `${here}/moved` });
      else response.writeHead(302, { location: `http://127.0.0.1:${(other.address() as AddressInfo).port}/there` });
    });
    other.close();
    expect(answer).toEqual({ ok: true, digest: DIGEST });
    expect(seen.at(-1)).toBe(`HEAD /moved Basic ${login.auth}`);
    expect(elsewhere).toEqual(['/there', undefined]);
  });

  it.each([
    ['Bearer first', (url: string) => [`Bearer realm="${url}/token",service="r"`, 'Basic realm="packages"']],
    ['Basic first', (url: string) => [`Basic realm="packages", Bearer realm = "${url}/token" , service=r`]],
  ])('may offer several authentication schemes: %s', async (_, ways) => {
    const { answer, seen } = await asked((request, response, url) => {
      if (request.url?.startsWith('/token')) return response.write('{"access_token": "t1"}');
      if (request.headers.authorization === 'Bearer t1') return found(request, response, url);
      return response.writeHead(401, { 'www-authenticate': ways(url) });
    });
    expect(answer).toEqual({ ok: true, digest: DIGEST });
    // Without a scope in the header, that of the repository.
    expect(seen[1]).toBe(`GET /token?service=r&scope=repository%3Ashop%2Fweb%3Apull Basic ${login.auth}`);
  });

  it.each([
    [429, { 'retry-after': '90' }, 90_000],
    [503, {}, 0],
  ])(
    'whose token server returns HTTP %i is not treated as rejecting the credentials',
    async (status, headers, waitMs) => {
      const { answer } = await asked((request, response, url) => {
        if (request.url?.startsWith('/token')) return response.writeHead(status, headers);
        return response.writeHead(401, { 'www-authenticate': `Bearer realm="${url}/token"` });
      });
      const why = expect.stringMatching(`has a token server that returned HTTP ${status}$`);
      expect(answer).toEqual({ ok: false, why, waitMs });
    },
  );

  it('receives no password over plain HTTP, unless the engines allow it as an insecure registry', async () => {
    const { answer, seen } = await asked(found, { isInsecure: false });
    expect(answer).toMatchObject({ ok: false, why: expect.stringContaining('cannot be reached') });
    expect(seen).toEqual([]);
  });
});
