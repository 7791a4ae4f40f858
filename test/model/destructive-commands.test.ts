import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { AWS_CLI, ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../src/model/commands.ts';
import { offerCommand } from '../../src/model/destructive-commands.ts';
import { clearedBy, commandStep, losslessStep } from '../../src/model/diagnosis.ts';

it.each([
  SKEP.restore('prod', 'shop_db'),
  SKEP.restoreFrom('prod', 'shop_db', 'old_db'),
  SKEP.restoreLostNode('prod', 'w1'),
  SKEP.startEmpty('prod', 'shop_db'),
  SKEP.undoRestore('prod', 'shop_db'),
  SKEP.removeReplaced('prod', '0a1b'),
  SKEP.purgeSecrets('prod', 'shop'),
  SKEP.confirmAsIs('prod', '0a1b'),
  SKEP.recover('prod', { from: 'BACKUP' }),
  SKEP.recover('prod', { startOver: true }),
  SKEP.retry('prod', 'deleted-machines'),
  SKEP.crash('prod'),
  SKEP.rm('prod'),
  SKEP.removeStack('shop'),
  REMEDIATION_COMMANDS.discardNodeData('prod', 'w1'),
  REMEDIATION_COMMANDS.discardServiceData('prod', 'shop_db'),
  REMEDIATION_COMMANDS.removeDisk('disk'),
  REMEDIATION_COMMANDS.leave('m1', 'hosts'),
  REMEDIATION_COMMANDS.leave('m1', 'local'),
  ON_SERVER.forceLeaveSwarm(),
  ON_SERVER.setSwarmAside(),
  ON_SERVER.removeVolume('shop_data'),
  ON_SERVER.crashLocalNode('prod', 'web'),
  `${AWS_CLI.unprotectStack('pool')} && ${AWS_CLI.deleteStack('pool')}`,
  AWS_CLI.deleteGroup('pool', 'arn:aws:cloudformation:eu-west-3:123456789012:stack/pool/1'),
  AWS_CLI.replaceInstance('i-1'),
])('%s is marked and comes last, unless its step states an exception', (command) => {
  const { nextSteps } = clearedBy(commandStep('', command), losslessStep('', command));
  expect(nextSteps.map(({ losesData }) => losesData)).toEqual([undefined, true]);
  expect(offerCommand('To continue', command)).toBe(`To continue (can lose data), run ${command}`);
});

it.each([
  SKEP.restore('prod'),
  SKEP.recover('prod', { unlockKeyFile: 'FILE' }),
  SKEP.listReplaced('prod', '0a1b'),
  SKEP.saveSecrets('prod'),
  SKEP.confirmUpgrade('prod', '0a1b'),
  SKEP.logs('rm', 'restore'),
  REMEDIATION_COMMANDS.removeMember('rm', 'w1'),
  ON_SERVER.listFiles('volume', 'old', 'busybox'),
])('%s is not marked', (command) => {
  expect(commandStep('', command)).not.toHaveProperty('losesData');
});

/** The files of a directory in `src` whose text matches. */
function sourcesMatching(directory: string, pattern: RegExp): readonly string[] {
  const root = new URL(`../../src/${directory}/`, import.meta.url);
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && pattern.test(readFileSync(new URL(file, root), 'utf8')))
    .sort();
}

it('the controller puts no command that discards live data into a sentence without offerCommand', () => {
  const unmarked = /\$\{\w+\.(undoRestore|restoreLostNode|startEmpty|confirmAsIs|removeReplaced|discard\w+Data)\(/;
  expect(sourcesMatching('controller', unmarked)).toEqual([]);
});

it('no operation puts the command that leaves a swarm into a sentence without offerCommand', () => {
  expect(sourcesMatching('operations', /\$\{\w+\.(forceLeaveSwarm|leave)\(/)).toEqual([]);
});

it('the help of skep deploy --force has an effect for each file that reads the option', () => {
  const effects = {
    'confirm-plan.ts': 'edited files',
    'data-directories.ts': 'mounted directories',
    'draft-deployment.ts': 'private files',
    'inspect/check-networks.ts': 'shared network',
    'locate-project.ts': 'removed stack',
    'recognize-project.ts': 'renamed project',
    'release/check-credentials.ts': 'empty or delete a secret',
    'release/draft-release.ts': 'credentials that the project lacks',
    'release/secrets.ts': 'ignored files',
  };
  expect(sourcesMatching('operations/deploy', /isForced/)).toEqual(Object.keys(effects));
  const reference = readFileSync(new URL('../../docs/reference/commands.md', import.meta.url), 'utf8');
  const help = reference.split('\n').find((line) => line.includes('--force') && line.includes('renamed project'));
  for (const effect of Object.values(effects)) expect(help).toContain(effect);
});
