// The program behind manifests/systemd/as-service.sh: prints the environment of skep.service as shell commands.
import process from 'node:process';
import { shellQuote } from '../../base/shell-quote.ts';
import { serviceEnvironment } from './service-environment.ts';

const report = (message: string): void => void process.stderr.write(`skep: ${message}\n`);
try {
  for (const [name, value] of serviceEnvironment('/', report))
    process.stdout.write(`export ${name}=${shellQuote(value)}\n`);
} catch (error) {
  report(`cannot determine the settings of the service: ${(error as Error).message}`);
  process.exitCode = 2;
}
