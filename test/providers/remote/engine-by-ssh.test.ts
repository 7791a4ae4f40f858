import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { engineBySsh } from '../../../src/providers/remote/ssh/engine-by-ssh.ts';

it('login shell output is not treated as an engine response', async () => {
  const said = `echo 'Welcome to 1.2'; printf 'here> skep 1.41\\nHTTP/1.1 200 OK'`;
  // The process stays alive, because its exit could close the stream before the response has been read.
  const run = () => spawn('sh', ['-c', `${said}; exec cat >/dev/null`]);
  const stream = await engineBySsh([], { clock: systemClock, signal: new AbortController().signal, run });
  expect(await text(stream)).toBe('HTTP/1.1 200 OK');
});
