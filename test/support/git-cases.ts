import { expect, it } from 'vitest';
import { eventually } from './engine/docker-oracle.ts';

/** A controller that follows the branch `main`, whose spec `clusters/prod.yaml` ends in `spec` and has no stacks. */
export interface GitPlace {
  /** Runs a shell script in the operator's clone, whose remote is `origin`. */
  inClone(script: string): Promise<string>;
  /** Runs git in the bare repository. */
  onOrigin(args: string): Promise<unknown>;
  /** The output of `skep status prod`, without line breaks in sentences. */
  status(): Promise<string>;
  /** The output of `docker service inspect`. */
  inspect(service: string): Promise<string>;
  /** Gives the controller `clusters/pw.env`, which git ignores and the clone has. */
  deliverIgnoredFile(): Promise<unknown>;
  changeHostKey(): Promise<unknown>;
  /** Follows the advice in this status. */
  acceptHostKey(status: string): Promise<unknown>;
}

/** A poll, a reconciliation and a deployment. */
const LIMIT_MS = 120_000;
const STACK =
  'services: {web: {image: "127.0.0.1:1/service:1", env_file: [old/old.env, pw.env], deploy: {replicas: 0}}}';
const COMMIT = 'git add --all clusters && git commit --quiet --message change';

/** The cases that every place where a controller follows git must pass, in this order. */
export function gitCases(place: GitPlace): void {
  const { inClone } = place;
  const statusWith = (text: string): Promise<string> =>
    expect.poll(place.status, { timeout: LIMIT_MS, interval: 4_000 }).toContain(text).then(place.status);
  const password = async () => /PW=(\w+)/.exec(await place.inspect('gitcases_web').catch(() => ''))?.[1];
  const deployed = (value: string) =>
    eventually(`the password is ${value}`, LIMIT_MS, async () => (await password()) === value);
  const head = () => inClone('git rev-parse --short=8 HEAD');
  let good = '';

  it('deploys a commit with an ignored file, and shows the branch', async () => {
    await inClone(
      `echo '${STACK}' >clusters/gitcases.yaml && echo PW=ignored >clusters/pw.env && echo pw.env >clusters/.gitignore`,
    );
    await inClone("echo '  stacks: [{name: gitcases, compose: [gitcases.yaml]}]' >>clusters/prod.yaml");
    await inClone('mkdir clusters/old && echo OLD=retained >clusters/old/old.env');
    await place.deliverIgnoredFile();
    await inClone(`${COMMIT} && git push --quiet origin main`);
    await deployed('ignored');
    good = await head();
    expect(await statusWith(`branch main at commit ${good}`)).toMatch(/fetched (just now|\d+s ago)/);
  });

  it('holds a broken commit, and names the one that still runs', async () => {
    await inClone(`echo '  unknown: 1' >>clusters/prod.yaml && ${COMMIT} && git push --quiet origin main`);
    // Commands find the controller through the local spec.
    await inClone('git reset --quiet --hard HEAD~1');
    expect(await statusWith(`prod still runs ${good}`)).toMatch(/prod.yaml:\d+/);
  });

  it('deploys a force-push that tracks the file which was ignored', async () => {
    await inClone('rm clusters/.gitignore && echo PW=tracked >clusters/pw.env');
    await inClone(`${COMMIT} && git push --quiet --force origin main`);
    await deployed('tracked');
    good = await head();
  });

  it('refuses git-crypt ciphertext', async () => {
    await inClone(`printf '\\000GITCRYPT\\000abc' >clusters/pw.env && ${COMMIT} && git push --quiet origin main`);
    expect(await statusWith('clusters/pw.env is git-crypt ciphertext')).toContain(`Commit ${good} stays in effect`);
    expect(await password()).toBe('tracked');
    await inClone(`echo PW=last >clusters/pw.env && ${COMMIT}`);
  });

  it('reports a deleted branch', async () => {
    await place.onOrigin('update-ref -d refs/heads/main');
    await statusWith('has no branch main');
    expect(await password()).toBe('tracked');
  });

  it("reports the git server's new host key, and resumes after the suggested commands", async () => {
    await place.changeHostKey();
    await inClone('git push --quiet origin main');
    await place.acceptHostKey(await statusWith('host key has changed to SHA256:'));
    await deployed('last');
    await expect.poll(place.status, { timeout: LIMIT_MS, interval: 4_000 }).not.toContain('cannot fetch');
  });

  it('retains a file that a commit stops tracking and ignores', async () => {
    await inClone('git rm --quiet --cached clusters/old/old.env && echo old.env >clusters/old/.gitignore');
    await inClone(`echo PW=untracked >clusters/pw.env && ${COMMIT} && git push --quiet origin main`);
    await deployed('untracked');
    expect(await place.inspect('gitcases_web')).toContain('OLD=retained');
  });
}
