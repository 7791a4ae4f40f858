// prepare: fetches the emulators and builds the images that the suites need, once per machine. This takes minutes on a bare machine.
//
// Usage: node test/env/prepare.mjs [stand-ins] [images]
// `.ci/run` starts it while npm installs, and `npm test` while the first tests run: the second call waits for the first. Exits 1 if an
// image cannot be built. A failure to fetch an emulator is ignored, because the suites that need it retry and report the error.
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const STAND_INS = ['moto', 'dynamodb-local', 'ministack', 'microburst', 'schemathesis'];
/** The images of test/real. Suites in test/long build any others that they need. */
const IMAGES = [
  ...['bookworm', 'forky'].map((suite) => ['node-image', '--tar', suite]),
  ['instance-image'],
  ['host-packages'],
  ['buildx'],
  ['https-tools.sh'],
  ['manager-image'],
  ['debian-13-image'],
  ...['postgres-17', 'mysql-8.4'].map((server) => ['database-image', server]),
  ['host-packages-29.sh'],
];

function make(program, ...args) {
  const command = ['-n', '19', fileURLToPath(new URL(program, import.meta.url)), ...args];
  const made = spawn('nice', command, { stdio: ['ignore', 'ignore', 'inherit'] });
  return new Promise((resolve) => {
    made.on('error', () => resolve(false));
    made.on('exit', (code) => resolve(code === 0));
  });
}

async function fetchStandIns() {
  for (const name of STAND_INS) await make('stand-ins', name);
  return true;
}

async function buildImages() {
  let good = true;
  for (const image of IMAGES) good = (await make(...image)) && good;
  return good;
}

const asked = process.argv.slice(2);
const good = await Promise.all([
  asked.includes('stand-ins') ? fetchStandIns() : true,
  asked.includes('images') ? buildImages() : true,
]);
process.exit(good.every(Boolean) ? 0 : 1);
