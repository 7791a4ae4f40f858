import { readFile, stat } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { join, resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { badInput, EXIT } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import type { RegionClient } from '../../local-aws/client/region.ts';
import { isStackName, STACK_NAME_RULE, stackNameFor } from '../../local-aws/client/stack-name.ts';
import type { WebAddress } from '../../model/web-address.ts';
import { type AddCommand, type CommandSetup, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf } from '../files/paths.ts';
import { outputOption, parseAddress, parseCount } from '../flags.ts';

interface Flags extends PathFlags {
  readonly region?: string;
}

interface UpFlags extends Flags {
  readonly stackName?: string;
  readonly parameters?: string;
  readonly image: readonly string[];
  readonly keepOnFailure?: true;
  readonly yes?: true;
  readonly output: 'text' | 'json';
}

export const addCloudFormation: AddCommand = (setup) => {
  const group = setup
    .register('cloudformation', { runs: 'here' })
    .alias('cfn')
    .description('Run CloudFormation templates on this machine, with local Docker containers as instances.');
  addUp(group, setup);
  addDown(group, setup);
  addList(group, setup);
  addEvents(group, setup);
  addServe(group, setup);
  addDemo(group, setup);
};

const withRegionOptions = (command: Command): Command =>
  command
    .option('--state <dir>', 'state directory; stacks are stored under region (SKEP_STATE, default ./.skep)')
    .option('--region <name>', 'AWS region to emulate (AWS_REGION, default us-east-1)');

const regionName = ({ region }: Flags, { env }: CliContext): string =>
  region || env.AWS_REGION || env.AWS_DEFAULT_REGION || 'us-east-1';

const regionDirectory = (flags: Flags, context: CliContext): string => join(pathsOf(flags, context).state, 'region');

/** Opens the emulated region that the flags select, calls `run`, and closes the region. */
async function withRegion(
  flags: Flags,
  context: CliContext,
  run: (region: RegionClient) => Promise<number>,
  port = 0,
): Promise<number> {
  const paths = pathsOf(flags, context);
  const directory = regionDirectory(flags, context);
  const region = await context.openRegion({ directory, name: regionName(flags, context), port });
  try {
    ignoreState(paths);
    return await run(region);
  } finally {
    await region.close();
  }
}

function addUp(group: Command, { context, action }: CommandSetup): void {
  const command = group
    .command('up')
    .description('Create or update a stack from a template.')
    .argument('<template>', 'the template, YAML or JSON')
    .argument('[values...]', 'parameter values, e.g. ManagerSize=3')
    .option('--stack-name <name>', 'stack name (default: the template file name)', parseStackName)
    .option('--parameters <file>', 'read parameters from a file: NAME=VALUE lines, or AWS CLI JSON')
    .option('--image <image>', 'container image for instances; AMI=IMAGE applies to one AMI only', parseImage, [])
    .option('--keep-on-failure', 'disable rollback on failure, so that you can inspect resources')
    .option('-y, --yes', 'do not prompt before replacing or deleting resources')
    .addOption(outputOption('text', 'json'));
  withRegionOptions(command).action(
    action(async (template: string, pairs: readonly string[], flags: UpFlags) => {
      const [{ runStackUp }, { readPairs }, { readParameterFile }, { showResult }] = await Promise.all([
        import('../cloudformation/up.ts'),
        import('../../local-aws/client/parameters.ts'),
        import('../../spec-files/parameter-file.ts'),
        import('../cloudformation/result.ts'),
      ]);
      const {
        stackName: name = defaultStackName(template),
        output,
        keepOnFailure = false,
        yes = false,
        image: images,
      } = flags;
      const path = resolve(context.cwd, template);
      const bytes = await readFile(path).catch(({ code, message }: NodeJS.ErrnoException) => {
        throw badInput(`${template}: ${code === 'ENOENT' ? 'file not found' : message}`);
      });
      const text = decodeText(bytes);
      const fromFile = flags.parameters === undefined ? [] : await readParameterFile(flags.parameters, context.cwd);
      const parameters = new Map([...fromFile, ...readPairs(pairs)]);
      const options = {
        name,
        path,
        shown: template,
        text,
        parameters,
        images,
        keepOnFailure,
        isConfirmed: yes,
      };
      return withRegion(flags, context, async (region) =>
        showResult(name, await runStackUp(options, region, context), output, region, context),
      );
    }),
  );
}

/** The flag is repeatable. */
function parseImage(text: string, previous: readonly string[]): readonly string[] {
  if (/^([^=\s]+=)?[a-z0-9][\w.\-/:@]*$/.test(text)) return [...previous, text];
  throw new InvalidArgumentError('Allowed: the name of a container image, or AMI=IMAGE.');
}

function parseStackName(text: string): string {
  if (isStackName(text)) return text;
  throw new InvalidArgumentError(`Allowed: ${STACK_NAME_RULE}.`);
}

function defaultStackName(template: string): string {
  const name = stackNameFor(template);
  if (name === '') throw badInput(`cannot derive a stack name from ${template}: add --stack-name NAME`);
  return name;
}

function addDown(group: Command, { context, action }: CommandSetup): void {
  const command = group
    .command('down')
    .description('Delete a stack and its resources.')
    .argument('<name>', 'the stack')
    .option('-y, --yes', 'do not prompt before deleting data')
    .option('--retain-resources <names...>', 'skip these resources, which could not be deleted');
  withRegionOptions(command).action(
    action(async (name: string, flags: Flags & { readonly yes?: true; readonly retainResources?: string[] }) => {
      const { runStackDown } = await import('../cloudformation/down.ts');
      const { yes = false, retainResources = [] } = flags;
      return withRegion(flags, context, (region) => runStackDown(name, yes, retainResources, region, context));
    }),
  );
}

function addList(group: Command, { context, action }: CommandSetup): void {
  const command = group
    .command('list')
    .alias('ls')
    .description('List all stacks.')
    .addOption(outputOption('table', 'json'));
  withRegionOptions(command).action(
    action(async (flags: Flags & { readonly output: 'table' | 'json' }) => {
      const { showStacks } = await import('../cloudformation/result.ts');
      return withRegion(flags, context, (region) => showStacks(flags.output, region, context));
    }),
  );
}

function addEvents(group: Command, { context, action }: CommandSetup): void {
  const command = group
    .command('events')
    .description('Show the events of a stack, oldest first.')
    .argument('<name>', 'the stack');
  withRegionOptions(command).action(
    action(async (name: string, flags: Flags) => {
      const [{ eventLine, eventsOf }, { requireStack }] = await Promise.all([
        import('../cloudformation/events.ts'),
        import('../../local-aws/client/find-stack.ts'),
      ]);
      return withRegion(flags, context, async (region) => {
        const { StackId } = await requireStack(name, region);
        const lines: string[] = [];
        for await (const event of eventsOf(StackId, region)) lines.unshift(eventLine(event));
        print(context, lines);
        return EXIT.success;
      });
    }),
  );
}

/** The web UI's default port plus one. */
const DEFAULT_PORT = 7538;

interface ServeFlags extends Flags {
  readonly port: number;
  readonly templates?: string;
  readonly web?: WebAddress | 'off';
}

function addServe(group: Command, { context, action }: CommandSetup): void {
  const command = group
    .command('serve')
    .description(
      "Serve web pages and the AWS API on 127.0.0.1, and run the stacks' Auto Scaling groups and tables, until Ctrl-C.",
    )
    .option('--port <n>', 'port of the AWS API on 127.0.0.1', parseCount, DEFAULT_PORT)
    .option('--templates <dir>', "directory of templates that the pages offer, in addition to skep's example")
    .option('--web <address>', 'loopback address of the pages, or off (default 127.0.0.1:7539)', parseLoopbackAddress);
  withRegionOptions(command).action(
    action(async (flags: ServeFlags) => {
      const templates = flags.templates && resolve(context.cwd, flags.templates);
      if (templates && !(await stat(templates).catch(() => null))?.isDirectory())
        throw badInput(`--templates: ${flags.templates} is not a directory`);
      const { runServe } = await import('../cloudformation/serve.ts');
      const options = {
        regionName: regionName(flags, context),
        directory: regionDirectory(flags, context),
        templates,
        web: flags.web,
      };
      return withRegion(flags, context, (region) => runServe(options, region, context), flags.port);
    }),
  );
}

/** Accepts no name that would have to be resolved, because it could lead anywhere. */
function parseLoopbackAddress(text: string): WebAddress | 'off' {
  const address = parseAddress(text.replace(/^localhost:/, '127.0.0.1:'));
  if (address === 'off' || address.host === '::1' || (isIPv4(address.host) && address.host.startsWith('127.')))
    return address;
  throw new InvalidArgumentError(
    'Allowed: a loopback address such as 127.0.0.1:7539, or off. Whoever launches a template is root on this machine.',
  );
}

function addDemo(group: Command, { context, action }: CommandSetup): void {
  const command = group
    .command('demo')
    .description('Create a self-managing cluster with a stack on emulated AWS, and delete it again at Ctrl-C.')
    .option('--archive <file>', 'install this release, such as skep-0.13.0-linux-x64.tgz, instead of the running skep');
  withRegionOptions(command).action(
    action(async (flags: Flags & { readonly archive?: string }) => {
      const { runAwsDemo } = await import('../cloudformation/demo.ts');
      const directory = join(pathsOf(flags, context).state, 'aws-demo');
      const archive = flags.archive && resolve(context.cwd, flags.archive);
      return withRegion(flags, context, ({ url }) => {
        // Its own access key keeps the demo apart from the user's stacks.
        const credentials = { AWS_ACCESS_KEY_ID: 'demo', AWS_SECRET_ACCESS_KEY: 'demo', AWS_SESSION_TOKEN: '' };
        const variables = { AWS_ENDPOINT_URL: url, AWS_REGION: regionName(flags, context), ...credentials };
        return runAwsDemo({ directory, variables, archive }, context);
      });
    }),
  );
}
