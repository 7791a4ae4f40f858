import { expect, it } from 'vitest';
import { describeDockerError, withRemediation } from '../../src/compose/docker-errors.ts';
import { redactVariableValues } from '../../src/docker/redact-values.ts';

it('values are redacted from a docker error, longest first', () => {
  const values = { PW: 's3cret', URL: 'db://s3cret', N: '1' };
  expect(redactVariableValues('no db://s3cret, s3cret, 1', values)).toBe(`no \${URL}, \${PW}, 1`);
});

it('a password is redacted even when docker escapes it or a long error is truncated', () => {
  const PW = `a"${'b'.repeat(700)}`;
  expect(
    describeDockerError(
      { stderrSummary: 'bbb', stderr: `first\nno "${JSON.stringify(PW).slice(1, -1)}" here` },
      { PW },
    ),
  ).toBe(`first; no "\${PW}" here`);
});

it('a value that docker parses as a template is not echoed', () => {
  const refusal = `failed to create service u_x: Error response from daemon: rpc error: code = InvalidArgument desc = expanding env failed: expanding env "PW=hunter\\"4711{{": template: expansion:1: function "hunter" not defined`;
  expect(describeDockerError({ stderrSummary: refusal })).toBe(
    'failed to create service u_x: Docker treats {{ in the value of PW as a template: for a literal {{ write {{"{{"}}',
  );
});

it('a secret that docker cannot update is reported with a remedy', () => {
  const refusal =
    'failed to update secret key_v1: Error response from daemon: rpc error: code = InvalidArgument desc = only updates to Labels are allowed';
  expect(withRemediation(refusal)).toBe(
    'the content of secret key_v1 changed, and Docker cannot update it: rename it, or omit `name:`',
  );
  expect(withRemediation('no such network')).toBe('no such network');
});

it('a client that is too new for the engines is reported with the compatible versions', () => {
  const refusal = 'API version 1.41 is not supported by this client: the minimum supported API version is 1.44';
  expect(withRemediation(refusal)).toBe(
    `${refusal} Install docker client 28, or 29.3 or later, on the host that runs skep`,
  );
});

it('a docker error keeps the names of services and its own start, and omits logged warnings', () => {
  const stderr = `time="now" level=warning msg="ignored"\nservices.taiga-back.command: taiga ${'x'.repeat(900)} is invalid`;
  const error = describeDockerError({ stderrSummary: '', stderr }, { USER: 'taiga' }, ['taiga-back']);
  expect(error).toMatch(/^services\.taiga-back\.command: \$\{USER\} x+…x+ is invalid$/);
});
