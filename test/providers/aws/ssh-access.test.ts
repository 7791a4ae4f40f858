import { existsSync, readFileSync, statSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { createSshAccess } from '../../../src/providers/aws/ssh-access.ts';
import { must, signal } from '../../conformance/subject.ts';
import { anInstanceDocument } from '../../support/aws/an-instance-spec.ts';

function open(isOnInstance: boolean, failures = 0) {
  const asked: string[] = [];
  const stacks = new Map([['skep-prod-Controller', { outputs: { KeyPairId: 'key-1' } }]]);
  const access = createSshAccess({
    specs: '/specs',
    isOnInstance,
    account: {
      sweep: async () => ok({ stacks, groups: new Map() } as never),
      secret: async (name) => (asked.push(name) > failures ? ok('KEY') : fail({ kind: 'throttled', retryAfterMs: 1 })),
    },
  });
  onTestFinished(() => access.close());
  return { access, asked };
}

describe('the login to a cluster whose controller has its own instance', () => {
  it("uses the stack's key, fetched once into a private file that is removed at the end, and the tunnel", async () => {
    const { access, asked } = open(false);
    const [login] = (await Promise.all([1, 2].map(() => access.loginOf(anInstanceDocument(), signal)))).map(must);
    const file = login?.identityFile ?? '';
    expect(login?.proxyCommand).toBe(
      'aws ec2-instance-connect open-tunnel --region eu-west-3 --instance-id %h --remote-port %p',
    );
    expect([asked, readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([
      ['/ec2/keypair/key-1'],
      'KEY\n',
      0o600,
    ]);
    await access.close();
    expect(existsSync(file)).toBe(false);
  });

  it('fetches the key again after a failure', async () => {
    const { access } = open(false, 1);
    expect((await access.loginOf(anInstanceDocument(), signal)).ok).toBe(false);
    expect((await access.loginOf(anInstanceDocument(), signal)).ok).toBe(true);
  });

  it("uses the spec's key and proxy command, but no proxy on the controller's instance", async () => {
    const document = anInstanceDocument({ identityFile: '/keys/own', proxyCommand: 'ssh -W %n:%p bastion' });
    const login = { user: 'admin', identityFile: '/keys/own' };
    expect(must(await open(false).access.loginOf(document, signal))).toEqual({
      ...login,
      proxyCommand: 'ssh -W %n:%p bastion',
    });
    expect(must(await open(true).access.loginOf(document, signal))).toEqual({ ...login, proxyCommand: null });
  });
});
