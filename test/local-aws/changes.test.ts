import { expect, it } from 'vitest';
import { changeLine } from '../../src/local-aws/client/changes.ts';

it.each([
  ['AWS::EC2::Volume', '  ! It (AWS::EC2::Volume) is removed: its data will be lost'],
  ['AWS::EC2::VolumeAttachment', '  It (AWS::EC2::VolumeAttachment) is removed'],
  ['AWS::SNS::Topic', '  It (AWS::SNS::Topic) is removed'],
])('a stack change reports what is lost with %s', (ResourceType, line) => {
  expect(changeLine({ Action: 'Remove', LogicalResourceId: 'It', ResourceType, Replacement: 'False' })).toBe(line);
});

it('a stack change does not report a retained resource as removed', () => {
  const removed = { Action: 'Remove', LogicalResourceId: 'It', ResourceType: 'AWS::EC2::Volume' };
  const line = changeLine({ ...removed, PolicyAction: 'Retain' });
  expect(line).toBe('  It (AWS::EC2::Volume) is retained, but no longer belongs to the stack');
});
