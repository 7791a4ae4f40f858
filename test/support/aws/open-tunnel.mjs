// Stands in for the AWS CLI: `aws ec2-instance-connect open-tunnel --instance-id ID --remote-port PORT` relays stdin and stdout to
// that instance of the emulator at AWS_ENDPOINT_URL. It appends its arguments to the file SKEP_TEST_TUNNELS, and knows no other command.
import { appendFileSync } from 'node:fs';
import { connect } from 'node:net';
import process from 'node:process';

const args = process.argv.slice(2);
const optionOf = (flag) => args[args.indexOf(flag) + 1];
function fail(message) {
  console.error(message);
  process.exit(252);
}

if (args[0] !== 'ec2-instance-connect' || args[1] !== 'open-tunnel') fail('the mock knows only open-tunnel');
appendFileSync(process.env.SKEP_TEST_TUNNELS, `${args.join(' ')}\n`);
const scope = `${process.env.AWS_ACCESS_KEY_ID}/20260101/${optionOf('--region')}/ec2/aws4_request`;
const response = await fetch(process.env.AWS_ENDPOINT_URL, {
  method: 'POST',
  headers: { authorization: `AWS4-HMAC-SHA256 Credential=${scope}, Signature=x` },
  body: new URLSearchParams({
    Action: 'DescribeInstances',
    Version: '2016-11-15',
    'InstanceId.1': optionOf('--instance-id'),
  }),
});
const [, address] = /<privateIpAddress>([^<]+)/.exec(await response.text()) ?? fail('InvalidInstanceID.NotFound');
const socket = connect(Number(optionOf('--remote-port')), address);
socket.on('error', (error) => fail(error.message)).on('close', () => process.exit(0));
process.stdin.pipe(socket).pipe(process.stdout);
