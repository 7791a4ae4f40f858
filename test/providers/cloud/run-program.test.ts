import { chmodSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import type { PluginRequest } from '../../../src/providers/cloud/program/protocol.ts';
import { runProgram } from '../../../src/providers/cloud/program/run-program.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const never = new AbortController().signal;
const DELETE: PluginRequest = { do: 'delete', machine: { id: '1', name: 'one' } };

function aProgram(script: string): { readonly command: string; readonly folder: string } {
  const folder = mkdtempSync(join(tmpdir(), 'skep-program-'));
  onTestFinished(() => removeFolder(folder));
  const command = join(folder, 'program');
  writeFileSync(command, `#!/bin/sh\ncd ${folder}\n${script}\n`);
  chmodSync(command, 0o755);
  return { command, folder };
}
function ask(script: string, request: PluginRequest = DELETE, env = {}) {
  const options = { env: { PATH: process.env.PATH, ...env }, clock: systemClock };
  const asker = { owner: 'me', settings: { type: 'small' } };
  return runProgram({ command: aProgram(script).command, args: [] }, asker, request, options, never);
}
const unclear = (message: unknown) => ({ error: { kind: 'unclear', message, retryAfterMs: null } });

describe('a plugin', () => {
  it('reads one request, and its response is used if it exits successfully', async () => {
    const { command, folder } = aProgram('cat >request; echo "{}"');
    const asker = { owner: 'me', settings: { type: 'small' } };
    const options = { env: { PATH: process.env.PATH }, clock: systemClock };
    expect(await runProgram({ command, args: [] }, asker, DELETE, options, never)).toEqual({ done: { id: null } });
    const request = JSON.parse(readFileSync(join(folder, 'request'), 'utf8'));
    expect(request).toEqual({ v: 1, owner: 'me', settings: { type: 'small' }, ...DELETE });
  });

  it.each([
    ['echo "{}"; echo it is late >&2; exit 3', 'it exited with 3: it is late'],
    ['kill -9 $$', 'it exited with SIGKILL'],
    ['', 'the response is empty'],
    ['echo "{"', 'the response is not valid JSON, and begins with: {'],
    ['echo "[]"', 'the response is not a JSON object'],
    [`echo '{"error": {"kind": "odd", "message": "?"}}'`, 'the response contains an unrecognized error'],
  ])('has an unknown outcome if it runs: %s', async (script, message) => {
    expect(await ask(script)).toEqual(unclear(message));
  });

  it('that prints extra output is reported with the start of that output, with secrets and partial secrets redacted', async () => {
    const said = await ask('echo "logs in with $CLOUD_TOKEN"; echo "{}"', DELETE, { CLOUD_TOKEN: 'x'.repeat(80) });
    expect(said).toEqual(unclear('the response is not valid JSON, and begins with: logs in with (secret) {}'));
  });

  it('has an unknown outcome if it does not exist', async () => {
    const options = { env: {}, clock: systemClock };
    const answer = await runProgram(
      { command: '/no/such', args: [] },
      { owner: '', settings: {} },
      DELETE,
      options,
      never,
    );
    expect(answer).toEqual(unclear(expect.stringContaining('the plugin could not be started')));
  });

  it('has an unknown outcome if Node.js refuses to spawn it', async () => {
    expect(await ask('echo "{}"', DELETE, { LONG: 'x'.repeat(200_000) })).toEqual(
      unclear(expect.stringContaining('the plugin could not be started')),
    );
  });

  it('is finished once it has responded, even if it leaves a child process running', async () => {
    const { command, folder } = aProgram('sleep 60 & echo $! >left; echo "{}"');
    onTestFinished(() => void process.kill(Number(readFileSync(join(folder, 'left'), 'utf8'))));
    const options = { env: { PATH: process.env.PATH }, clock: systemClock };
    const asker = { owner: 'me', settings: {} };
    expect(await runProgram({ command, args: [] }, asker, DELETE, options, never)).toEqual({ done: { id: null } });
  });

  it('written for Node.js is reported with its error, not with the Node.js version', async () => {
    const script = `exec "${process.execPath}" -e 'throw Object.assign(new TypeError("no zone x"), { code: 1 })'`;
    expect(await ask(script)).toEqual(unclear('it exited with 1: TypeError: no zone x'));
  });

  it.each([
    ['{}', 'machines'],
    ['{"machines": null}', 'machines'],
    ['{"machines": [{"id": "1", "name": "one"}]}', 'machines.0.state'],
    ['{"machines": [{"id": 1, "name": "one", "state": "running", "tags": {}}]}', 'machines.0.id'],
    [
      '{"machines": [{"id": "1", "name": "one", "state": "running", "tags": {}, "address": "10.0.0.1 "}]}',
      'machines.0.address',
    ],
  ])('has its list rejected if it contains %s', async (text, where) => {
    const answer = await ask(`echo '${text}'`, { do: 'list' });
    expect(answer).toEqual(unclear(expect.stringContaining(`the machine list is invalid at ${where}: `)));
  });

  it('may omit optional fields and add unknown ones', async () => {
    const machine = { id: '1', name: 'one', state: 'running', tags: {}, colour: 'red' };
    expect(await ask(`echo '${JSON.stringify({ machines: [machine], more: 1 })}'`, { do: 'list' })).toEqual({
      listing: {
        account: null,
        machines: [
          {
            id: '1',
            name: 'one',
            state: 'running',
            tags: {},
            zone: null,
            address: null,
            private: null,
            createdAt: null,
            ends: null,
          },
        ],
      },
    });
  });

  it('may list a machine twice, which counts once', async () => {
    const machine = { id: '1', name: 'one', state: 'running', tags: {} };
    const answer = await ask(`echo '${JSON.stringify({ machines: [machine, machine] })}'`, { do: 'list' });
    expect(answer).toMatchObject({ listing: { machines: { length: 1 } } });
  });

  it('cannot leak a secret into a message', async () => {
    const error = {
      kind: 'refused',
      message: 'no s3cret-value here, nor -----BEGIN EC PRIVATE KEY-----\nMHc\n-----END EC PRIVATE KEY-----',
    };
    const env = { CLOUD_TOKEN: 's3cret-value', WORDS: 'here, nor' };
    const told = { kind: 'refused', message: 'no (secret) here, nor (secret)', retryAfterMs: null };
    expect(await ask(`printf %s '${JSON.stringify({ error })}'`, DELETE, env)).toEqual({ error: told });
    expect(await ask('echo "bad s3cret-value" >&2; exit 1', DELETE, env)).toEqual(
      unclear('it exited with 1: bad (secret)'),
    );
    const key = '-----BEGIN EC PRIVATE KEY-----\\nMHc\\nMHd';
    expect(await ask(`printf '%b' '${key}' >&2; exit 1`, DELETE, env)).toEqual(unclear('it exited with 1: (secret)'));
  });

  it('gets time to shut down gracefully when skep exits', async () => {
    const { command, folder } = aProgram(`trap 'echo well >end; exit 0' TERM; sleep 60 & touch begun; wait`);
    const stop = new AbortController();
    const options = { env: { PATH: process.env.PATH }, clock: systemClock };
    const run = runProgram({ command, args: [] }, { owner: '', settings: {} }, DELETE, options, stop.signal);
    while (!existsSync(join(folder, 'begun'))) await systemClock.sleep(5);
    stop.abort(new Error('closed'));
    expect(await run).toEqual(unclear('the response is empty'));
    expect(readFileSync(join(folder, 'end'), 'utf8')).toBe('well\n');
  });
});
