import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { runProgram } from '../../src/base/run-program.ts';
import { readEnvFile } from '../../src/compose/env-file.ts';
import { createRenderer } from '../../src/compose/render.ts';
import { ENV_VALUES } from '../support/env-values.ts';
import { aRef } from '../support/planner/builders.ts';
import { removeFolder } from '../support/remove-folder.ts';

const compose = fileURLToPath(new URL('../env/compose', import.meta.url));
const NEVER = new AbortController().signal;

/** The real clients on one file: what V is for them and for skep. */
describe('a stack with an env file', () => {
  let program = '';
  let folder = '';
  beforeAll(() => {
    program = execFileSync(compose, { encoding: 'utf8' }).trim();
    folder = mkdtempSync(join(tmpdir(), 'skep-'));
  });
  afterAll(() => removeFolder(folder));

  function write(environment: object, env: string): void {
    writeFileSync(join(folder, 'shop.yaml'), JSON.stringify({ services: { web: { image: 'web', environment } } }));
    writeFileSync(join(folder, 'shop.env'), env);
  }
  const valuesOfSkep = async () => {
    const stack = aRef({ spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'], env: 'shop.env' }] } }).spec.spec;
    const renderer = createRenderer(folder, runProgram, async () => Buffer.of());
    const result = await renderer.render('shop', stack.stacks?.[0] as never, join(folder, 'demo.yaml'), NEVER);
    if (!result.ok) throw new Error(result.problem);
    return result.value.file.services.web?.environment;
  };

  it.each(ENV_VALUES)('gets the same value as with docker compose: %s', async (_, env, value) => {
    write({ V: `\${V}` }, env);
    const args = [
      '--project-directory',
      folder,
      '-f',
      join(folder, 'shop.yaml'),
      '--env-file',
      join(folder, 'shop.env'),
    ];
    const said = execFileSync(program, [...args, 'config', '--format', 'json'], { encoding: 'utf8', env: {} });
    const theirs = JSON.parse(said).services.web.environment.V.replaceAll('$$', '$');
    expect([theirs, (await valuesOfSkep())?.V]).toEqual([value, value]);
  });

  it("gets the same values as docker stack in a shell with these variables, and none from the controller's environment", async () => {
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'of the controller');
    const names = ['DOCKER_REGISTRY', 'DOCKER_TAG', 'LD_CLIENT_ID', 'HOME', 'PATH'];
    const env = [...names.map((name) => `${name}=its ${name}`), 'EMPTY='].join('\n');
    const filled = ['EMPTY', 'MISSING', ...names].map((name) => [`X_${name}`, `\${${name}}/\${${name}:-none}`]);
    write({ ...Object.fromEntries(filled), HOME: null, PATH: '', AWS_SECRET_ACCESS_KEY: null, MISSING: '' }, env);
    const docker = execFileSync('sh', ['-c', 'command -v docker'], { encoding: 'utf8' }).trim();
    const args = ['stack', 'config', '-c', join(folder, 'shop.yaml')];
    const theirs = execFileSync(docker, args, { encoding: 'utf8', env: readEnvFile(Buffer.from(env), 'shop.env') });
    const ours = await valuesOfSkep();
    vi.unstubAllEnvs();
    expect(ours).toEqual(parse(theirs).services.web.environment);
    expect(ours).toMatchObject({ HOME: 'its HOME', PATH: 'its PATH', AWS_SECRET_ACCESS_KEY: null, X_MISSING: '/none' });
  });
});
