// Usage: serve-acme.ts OWN_ADDRESS HOST SERVER_ADDRESS
// Runs Pebble and its DNS server as a process of their own, because a test is not on the lab's network. Prints their settings
// as a line of JSON, and exits when its standard input closes.
import { text } from 'node:stream/consumers';
import { startAcmeLab } from '../real-cluster/acme-lab.ts';

const [address, host = '', server = ''] = process.argv.slice(2);
const lab = await startAcmeLab([server], address);
try {
  await Promise.all([lab.startPebble(90 * 24 * 3_600), lab.addRecord(host), lab.addRecord(`www.${host}`)]);
  process.stdout.write(`${JSON.stringify(lab)}\n`);
  await text(process.stdin);
} finally {
  lab.stop();
}
