/** Invokes a Node.js handler, as AWS Lambda does. */
const { readFileSync, writeSync } = require('node:fs');
const { createRequire } = require('node:module');

const told = JSON.parse(readFileSync('/opt/skep/function.json', 'utf8'));
let end = Date.now() + told.limit * 1000;

function finish(error) {
  if (error) console.error(error);
  process.exit(error ? 1 : 0);
}
const { function_name, function_version, invoked_function_arn, memory_limit_in_mb } = told.context;
const context = {
  callbackWaitsForEmptyEventLoop: true,
  functionName: function_name,
  functionVersion: function_version,
  invokedFunctionArn: invoked_function_arn,
  memoryLimitInMB: memory_limit_in_mb,
  awsRequestId: told.context.aws_request_id,
  logGroupName: told.context.log_group_name,
  logStreamName: told.context.log_stream_name,
  getRemainingTimeInMillis: () => Math.max(0, end - Date.now()),
  done: finish,
  fail: (error) => finish(error || 'failed'),
  succeed: () => finish(),
};

async function run() {
  const [, file, name] = /^(.*)\.([^.]*)$/.exec(told.handler);
  const path = `/var/task/${file}.js`;
  // AWS SDK v2 does not read the endpoint from the environment.
  if (/['"]aws-sdk/.test(readFileSync(path, 'utf8')))
    createRequire(path)('aws-sdk').config.update({ endpoint: process.env.AWS_ENDPOINT_URL, s3ForcePathStyle: true });
  const module = await import(path);
  const handler = module[name] ?? module.default?.[name];
  if (typeof handler !== 'function') throw new Error(`${told.handler} is undefined or not exported`);
  writeSync(Number(process.argv[2]), '.');
  end = Date.now() + told.limit * 1000;
  const result = handler(told.event, context, (error) => {
    if (error || !context.callbackWaitsForEmptyEventLoop) finish(error);
  });
  // Only a handler that returns no promise runs until the event loop is empty.
  if (typeof result?.then !== 'function') return;
  await result;
  finish();
}
run().catch((error) => finish(error ?? 'failed'));
