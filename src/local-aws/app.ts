import { Hono } from 'hono';
import { describeError } from '../base/events.ts';
import type { Random } from '../base/random.ts';
import { readScope } from './protocol/caller.ts';
import { readQuery } from './protocol/query.ts';
import { type AwsService, type OutputMap, ServiceError } from './protocol/service.ts';
import { toXml } from './protocol/xml.ts';
import type { JsonMap } from './template/json.ts';

/** A service's wire protocol. `ec2` is the query protocol with a different response envelope. */
type Protocol = 'query' | 'ec2' | 'json';

export interface RegisteredService {
  readonly protocol: Protocol;
  readonly service: AwsService;
}

/** A request, decoded from its wire protocol. */
interface ParsedRequest {
  readonly action: string;
  readonly input: JsonMap;
}

const JSON_TYPE = 'application/x-amz-json-1.1';

/**
 * Serves the AWS API on the local host.
 *
 * @param services keyed by signing name, such as `autoscaling`
 * @param report reports unexpected errors
 */
export function createRegionApp(
  services: Readonly<Record<string, RegisteredService>>,
  random: Random,
  report: (error: unknown) => void,
): Hono {
  const app = new Hono();
  app.onError((error, context) => {
    report(error);
    return context.text(describeError(error), 500);
  });
  app.post('/', async ({ req }) => {
    const id = random.id(32);
    const scope = readScope(req.header('authorization') ?? '');
    const registered = scope && Object.hasOwn(services, scope.service) ? services[scope.service] : undefined;
    const target = req.header('x-amz-target');
    // skep's own commands use the JSON protocol for every service.
    const protocol = target === undefined && registered ? registered.protocol : 'json';
    const body = await req.text();
    try {
      if (!scope) throw new ServiceError('MissingAuthenticationToken', 'The request is not signed.');
      if (!registered) throw new ServiceError('InvalidAction', `The service ${scope.service} is not emulated.`);
      const { action, input } = protocol === 'json' ? parseJsonRequest(target ?? '', body) : parseQueryRequest(body);
      const handler = Object.hasOwn(registered.service, action) ? registered.service[action] : undefined;
      if (!handler) throw new ServiceError('InvalidAction', `${scope.service} ${action} is not emulated.`);
      return successResponse(protocol, action, await handler(input, scope.caller, req.raw.signal), id);
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      return errorResponse(protocol, error, id);
    }
  });
  return app;
}

function parseQueryRequest(body: string): ParsedRequest {
  const { Action, Version: _, ...input } = readQuery(body);
  return { action: String(Action ?? ''), input };
}

function parseJsonRequest(target: string, body: string): ParsedRequest {
  try {
    return { action: target.split('.')[1] ?? '', input: JSON.parse(body || '{}') };
  } catch {
    throw new ServiceError('SerializationException', 'The request is not valid JSON.');
  }
}

function successResponse(protocol: Protocol, action: string, output: OutputMap, id: string): Response {
  if (protocol === 'json') return respond(200, JSON_TYPE, JSON.stringify(output));
  const inner =
    protocol === 'ec2'
      ? toXml({ requestId: id, ...output }, 'item')
      : toXml({ [`${action}Result`]: output, ResponseMetadata: { RequestId: id } }, 'member');
  return respond(200, 'text/xml', `<${action}Response>${inner}</${action}Response>`);
}

function errorResponse(protocol: Protocol, { code, message, status, details }: ServiceError, id: string): Response {
  if (protocol === 'json') return respond(status, JSON_TYPE, JSON.stringify({ __type: code, message, ...details }));
  const errorFields = { Code: code, Message: message };
  const text =
    protocol === 'ec2'
      ? `<Response>${toXml({ Errors: { Error: errorFields }, RequestID: id }, 'item')}</Response>`
      : `<ErrorResponse>${toXml({ Error: { Type: 'Sender', ...errorFields }, RequestId: id }, 'member')}</ErrorResponse>`;
  return respond(status, 'text/xml', text);
}

const respond = (status: number, type: string, body: string): Response =>
  new Response(body, { status, headers: { 'content-type': type } });
