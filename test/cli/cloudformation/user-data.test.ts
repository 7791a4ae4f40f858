import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { cloudFormationCaller } from '../../../src/main/call-region.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { startRegion } from '../../support/aws/region.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { createRegionHarness } from './a-region.ts';

const GROUP = `
Resources:
  Launch: {Type: AWS::AutoScaling::LaunchConfiguration, Properties: {ImageId: ami-1, InstanceType: t3.small}}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties: {LaunchConfigurationName: !Ref Launch, MinSize: '2', MaxSize: '2', AvailabilityZones: [us-east-1a]}
  Night:
    Type: AWS::AutoScaling::ScheduledAction
    # AWS's schema marks the name as read-only.
    Properties: {AutoScalingGroupName: !Ref Group, ScheduledActionName: night}
`;
const instanceRunning = (command: string): string => `
Resources:
  Web: {Type: AWS::EC2::Instance, Properties: {ImageId: ami-1, UserData: !Base64 "#!/bin/sh\\n${command}"}}
`;

describe('skep cloudformation up', () => {
  it('waits for the user data of every member of a group', async () => {
    const { url, end } = await startRegion();
    onTestFinished(end);
    const call = cloudFormationCaller((request) => fetch(url, request), 'us-east-1');
    const env: Record<string, string> = {};
    const { dir, run, stderr } = await createCliHarness({
      env,
      clock: systemClock,
      openRegion: async () => ({ url, accessKey: 'skep', isInProcess: true, call, close: async () => {} }),
    });
    env.PATH = `${dir}:/usr/bin:/bin`;
    // The first member that is probed is a manager. The other one's user data has finished at its second probe.
    const docker = `#!/bin/sh
cd ${dir}
[ "$1" = exec ] || exit 0
mkdir first 2>/dev/null && touch "first/$2"
if [ -e "first/$2" ]; then echo manager; elif [ -e probed ]; then touch finished; echo ended; else touch probed; echo runs; fi
`;
    await writeFile(join(dir, 'docker'), docker, { mode: 0o755 });
    await writeFile(join(dir, 'group.yaml'), GROUP);
    expect(await run('cfn', 'up', 'group.yaml'), stderr.text()).toBe(0);
    expect(stderr.text()).toMatch(/The swarm is up: docker exec i-/);
    expect(existsSync(join(dir, 'finished'))).toBe(true);
  });

  it('waits for user data that continues after it has created the swarm', async () => {
    const harness = await createRegionHarness({ 'web.yaml': instanceRunning('docker swarm init; cfn-init') });
    // Runs the real probe on a manager whose user data never ends.
    const docker = `#!/bin/sh
[ "$1" = exec ] || exit 0
printf %s "$5" | /bin/sed 's|/var/lib/cloud/instance|${harness.dir}|g' | /bin/sh
`;
    await writeFile(join(harness.dir, 'docker'), docker);
    const run = harness.run('cfn', 'up', 'web.yaml');
    await harness.until('web  CREATE_COMPLETE');
    expect(await harness.whileTimePasses(run)).toBe(0);
    expect(harness.stderr.text()).toMatch(/The swarm is up.*may still call cfn-init/s);
  });

  it('says that user data which is still running needs the API', async () => {
    const harness = await createRegionHarness({ 'web.yaml': instanceRunning('sleep 75') });
    await writeFile(join(harness.dir, 'docker'), '#!/bin/sh\necho runs\n');
    const run = harness.run('cfn', 'up', 'web.yaml');
    await harness.until('web  CREATE_COMPLETE');
    expect(await harness.whileTimePasses(run)).toBe(0);
    expect(harness.stderr.text()).toMatch(new RegExp(`cfn-init or aws.*${SKEP.serveStacks()}`));
  });

  it('says that a new --image needs new instances, and how to get them', async () => {
    const harness = await createRegionHarness({ 'web.yaml': instanceRunning('yum install -y httpd') });
    const withImage = ['cfn', 'up', 'web.yaml', '--image', 'amazonlinux'];
    expect(await harness.run('cfn', 'up', 'web.yaml')).toBe(0);
    expect(await harness.run(...withImage)).toBe(0);
    expect(harness.stderr.text()).toMatch(new RegExp(`keep their image.*${SKEP.removeStack('web')}`));
    const warned = harness.stderr.text().length;
    expect(await harness.run(...SKEP.removeStack('web').split(' ').slice(1), '--yes')).toBe(0);
    expect(await harness.run(...withImage)).toBe(0);
    expect(harness.stderr.text().slice(warned)).toContain('web  CREATE_COMPLETE');
    expect(harness.stderr.text().slice(warned)).not.toContain('Warning');
  });

  it.each([
    ['yum install -y httpd', [], true],
    ['yum install -y httpd', ['--image', 'amazonlinux'], false],
    ['apt-get install -y apache2 || dnf install -y httpd', [], false],
  ])('names --image for user data that runs %s, given %j: %s', async (command, flags, isWarned) => {
    const harness = await createRegionHarness({ 'web.yaml': instanceRunning(command) });
    expect(await harness.run('cfn', 'up', 'web.yaml', ...flags)).toBe(0);
    expect(harness.stderr.text().includes('--image IMAGE')).toBe(isWarned);
  });
});
