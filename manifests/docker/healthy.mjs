// Health check for the status directory (SKEP_STATUS). Exit 0: a controller wrote to it within the last minute.
// Exit 1: none did, or the controller has stopped. The reason is printed to stdout, which `docker inspect` shows.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const LIMIT_MS = 60_000;
const { role, beatAt } = JSON.parse(readFileSync(join(process.env.SKEP_STATUS, '_controller.json'), 'utf8'));
const ageMs = Date.now() - Date.parse(beatAt);
console.log(`${role}, ${Math.round(ageMs / 1_000)} s ago`);
process.exit(role !== 'stopped' && ageMs < LIMIT_MS ? 0 : 1);
