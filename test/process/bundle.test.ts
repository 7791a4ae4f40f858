import { spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import module from 'node:module';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { temporaryDirectory } from '../controller/loop/support/specs.ts';

const { asciiSource } = await import(new URL('../../build/ascii-source.mjs', import.meta.url).href);

const ROOT = join(import.meta.dirname, '../..');
const PRINTS_VERSION = { status: 0, stdout: `${manifest.version}\n`, stderr: '' };

const printVersion = (env: NodeJS.ProcessEnv, ...flags: readonly string[]) =>
  spawnSync(process.execPath, [...flags, join(ROOT, 'bin/skep.js'), '--version'], { env, encoding: 'utf8' });

describe('the bundle', () => {
  it('names its functions in a stack trace', () => {
    const trace = 'process.stdout.write = () => { console.trace(); process.exit(); }; Error.stackTraceLimit = 50';
    const { stderr } = printVersion({}, `--import=data:text/javascript,${trace}`);
    expect(stderr).toMatch(/at (async )?runCli \(.*\/dist\/bundle\/run-cli\.js:\d+/);
  });

  it('imports no name from a built-in module, which would also load its lazy exports', () => {
    const chunks = readdirSync(join(ROOT, 'dist/bundle')).map((name) => join(ROOT, 'dist/bundle', name));
    expect(chunks.filter((path) => /^import [^*;]* from "node:/m.test(readFileSync(path, 'utf8')))).toEqual([]);
  });

  it('has only ASCII text, for which V8 needs one byte a character', () => {
    const chunks = readdirSync(join(ROOT, 'dist/bundle')).filter((name) => name.endsWith('.js'));
    const textOf = (name: string) => readFileSync(join(ROOT, 'dist/bundle', name), 'utf8');
    expect(chunks.filter((name) => /\P{ASCII}/u.test(textOf(name)))).toEqual([]);
  });

  it('has dockerode without the packages that skep does not use', () => {
    const packages = readFileSync(join(ROOT, 'dist/bundle/LICENSES.txt'), 'utf8').match(/(?<=^# )\S+(?= \d)/gm) ?? [];
    expect(packages).toEqual(expect.arrayContaining(['dockerode', 'docker-modem']));
    expect(packages.filter((name) => /ssh2|grpc|protobuf|tar-fs/.test(name))).toEqual([]);
  });

  it.each(['commander', 'dockerode', 'hono', 'yaml', 'zod'])('ships the license of %s', (name) => {
    const license = readFileSync(join(ROOT, 'node_modules', name, 'LICENSE'), 'utf8').trim();
    expect(readFileSync(join(ROOT, 'dist/bundle/LICENSES.txt'), 'utf8')).toContain(license);
  });
});

describe('the conversion of a chunk to ASCII', () => {
  it('keeps the meaning of strings, templates and regular expressions', () => {
    const code = "['✓ é', `\\\\→`, /^[😀]$/u.test('😀'), String.raw`\\d`]";
    expect(runInThisContext(asciiSource(code, 'a.js'))).toEqual(['✓ é', '\\→', true, '\\d']);
  });

  it.each(['String.raw`→`', "'\\→'"])('refuses %s, whose meaning would change', (code) => {
    expect(() => asciiSource(code, 'a.js')).toThrow('a.js has');
  });
});

describe('the compile cache', () => {
  it("is in the user's cache directory, if Node has one", () => {
    const caches = temporaryDirectory();
    expect(printVersion({ XDG_CACHE_HOME: caches })).toMatchObject(PRINTS_VERSION);
    expect(readdirSync(caches)).toEqual('enableCompileCache' in module ? ['skep'] : []);
  });

  it('is not used in a directory that every user can write to', () => {
    const caches = temporaryDirectory();
    chmodSync(caches, 0o777);
    expect(printVersion({ XDG_CACHE_HOME: caches })).toMatchObject(PRINTS_VERSION);
    expect(readdirSync(caches)).toEqual([]);
  });

  it('changes nothing if it cannot be written', () => {
    const caches = temporaryDirectory();
    writeFileSync(join(caches, 'skep'), 'not a directory');
    expect(printVersion({ XDG_CACHE_HOME: caches })).toMatchObject(PRINTS_VERSION);
    expect(printVersion({ XDG_CACHE_HOME: join(caches, 'missing') })).toMatchObject(PRINTS_VERSION);
  });
});
