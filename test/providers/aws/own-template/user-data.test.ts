import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import manifest from '../../../../package.json' with { type: 'json' };
import { readTemplate } from '../../../support/aws/cloudformation-template.ts';

const file = new URL('../../../../manifests/cloudformation/agent-user-data.sh', import.meta.url);
/** What adds the agent to a template of one's own, without its head. */
const lines = readFileSync(file, 'utf8').replace(/^#.*\n/, '');

/** The boot of skep's own machines, which real engines run, with the file's example for its parameters. */
function bootScript(): readonly string[] {
  const data = readTemplate('pool').Resources.LaunchTemplate?.Properties.LaunchTemplateData;
  const { UserData } = data as { UserData: { 'Fn::Base64': { 'Fn::Sub': string } } };
  const script = UserData['Fn::Base64']['Fn::Sub'];
  const fetch = /^fetch\(\) \{ (.*) "\$@"; \}$/m.exec(script)?.[1] ?? '';
  const example: Readonly<Record<string, string>> = {
    AgentSource: `https://example.com/skep-agent-${manifest.version}-linux-x64.tgz`,
    AgentSha256: 'SHA256',
    ClusterName: 'NAME',
    TableName: 'skep',
  };
  const filled = script.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => example[name] ?? '');
  return filled.split('\n').map((line) => line.trim().replace(/^fetch /, `${fetch} `));
}

it('the user data for custom templates starts the agent with the same lines as the shipped template', () => {
  execFileSync('sh', ['-n'], { input: lines });
  const boot = bootScript();
  let at = 0;
  const strange = lines
    .trimEnd()
    .split('\n')
    .filter((line) => {
      const found = boot.indexOf(line, at);
      if (found >= 0) at = found + 1;
      return found < 0;
    });
  expect(strange).toEqual([]);
  const own = boot.slice(boot.indexOf('step=agent') + 1, boot.indexOf('step=userData.after'));
  expect(lines).toContain(own.join('\n'));
  const engine = boot.slice(
    boot.findIndex((line) => line.includes('docker.service.d')),
    boot.indexOf('step=agent'),
  );
  expect(lines).toContain(engine.join('\n'));
});
