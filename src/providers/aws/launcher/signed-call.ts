import process from 'node:process';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type CloudFormationClient, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { type SignedService, serviceEndpoint } from './service-endpoint.ts';

/**
 * Calls the services from which skep needs only a few actions. Their SDK clients would double the size of a release, so
 * these calls borrow the credentials, signer, retries and connections of the CloudFormation client. They reject with
 * errors that are named after AWS's error codes, as the SDK's are.
 */
export interface SignedCalls {
  /** The query protocol of EC2, STS and Elastic Load Balancing. */
  query(service: keyof typeof VERSIONS, Action: string, input: Fields, signal: AbortSignal): Promise<XmlElement>;
  json(service: keyof typeof JSON_SERVICES, action: string, input: object, signal: AbortSignal): Promise<unknown>;
}

type Fields = Readonly<Record<string, string>>;
type Request = Parameters<Awaited<ReturnType<CloudFormationClient['config']['signer']>>['sign']>[0];

const VERSIONS = { ec2: '2016-11-15', sts: '2011-06-15', elasticloadbalancing: '2015-12-01' } as const;
const JSON_SERVICES = {
  servicequotas: { prefix: 'ServiceQuotasV20190624', version: '1.1' },
  freetier: { prefix: 'AWSFreeTierService', version: '1.0' },
} as const;

interface Call<T> {
  readonly service: SignedService;
  readonly headers: Fields;
  readonly body: string;
  /** Throws AWS's error. */
  parse(status: number, body: string): T;
}

/** @param now the time on AWS's clock, in ms since the epoch */
export function createSignedCalls(client: CloudFormationClient, now: () => number): SignedCalls {
  /** @param sample the request that the SDK would send to CloudFormation, which has the configured endpoint */
  async function sendOnce<T>(
    { service, headers: fields, body, parse }: Call<T>,
    sample: Request,
    abortSignal: AbortSignal,
  ) {
    const configured = new URL(`${sample.protocol}//${sample.hostname}:${sample.port ?? ''}${sample.path}`);
    const { url, region } = serviceEndpoint(service, configured, await client.config.region(), process.env);
    const { protocol, hostname, host, port, pathname: path } = url;
    const headers = { ...fields, host, 'content-length': String(Buffer.byteLength(body)) };
    const request = { method: 'POST', protocol, hostname, ...(port && { port: Number(port) }), path, headers, body };
    const signer = await client.config.signer();
    const signed = await signer.sign(request, {
      signingService: service,
      signingRegion: region,
      signingDate: new Date(now()),
    });
    const { response } = await client.config.requestHandler.handle(signed as never, { abortSignal });
    return parse(response.statusCode, await text(response.body as Readable));
  }

  /** Sends the call in place of a command of the client, inside the SDK's retry loop. */
  async function send<T>(call: Call<T>, abortSignal: AbortSignal): Promise<T> {
    const command = new DescribeStacksCommand({});
    command.middlewareStack.add(
      () =>
        async ({ request }) => {
          const outcome = sendOnce(call, request as Request, abortSignal);
          // A VPC may have no route to the service. Repeating such a call would use up CloudFormation's retry quota.
          await outcome.catch((error) => {
            if (error.$metadata || error.code === 'ECONNRESET') throw error;
          });
          return { output: { $metadata: {}, outcome }, response: null };
        },
      { step: 'finalizeRequest', priority: 'low' },
    );
    return ((await client.send(command, { abortSignal })) as unknown as { readonly outcome: Promise<T> }).outcome;
  }

  return {
    query(service, Action, input, signal) {
      function parse(status: number, body: string): XmlElement {
        const root = parseXml(body);
        if (status === 200 && root.name === `${Action}Response`) return root;
        const [error] = [...elementsAt(root, 'Errors', 'Error'), ...elementsAt(root, 'Error')];
        throw namedError(error && textAt(error, 'Code'), error && textAt(error, 'Message'), status);
      }
      const headers = { 'content-type': 'application/x-www-form-urlencoded' };
      const body = new URLSearchParams({ Action, Version: VERSIONS[service], ...input }).toString();
      return send({ service, headers, body, parse }, signal);
    },
    json(service, action, input, signal) {
      const { prefix, version } = JSON_SERVICES[service];
      const headers = { 'content-type': `application/x-amz-json-${version}`, 'x-amz-target': `${prefix}.${action}` };
      return send({ service, headers, body: JSON.stringify(input), parse: parseJsonResponse }, signal);
    },
  };
}

function parseJsonResponse(status: number, body: string): unknown {
  const parsed = body.startsWith('{') ? JSON.parse(body) : null;
  if (status === 200 && parsed) return parsed;
  throw namedError(parsed?.__type?.split('#').at(-1), parsed?.message ?? parsed?.Message, status);
}

/** The items of all pages of an EC2 listing. */
export async function listEc2(
  calls: SignedCalls,
  Action: string,
  set: string,
  input: Fields,
  signal: AbortSignal,
): Promise<readonly XmlElement[]> {
  const items: XmlElement[] = [];
  let NextToken: string | undefined;
  do {
    const page = await calls.query('ec2', Action, { ...input, ...(NextToken && { NextToken }) }, signal);
    if (elementsAt(page, set).length === 0) throw new Error(`the response has no ${set}`);
    items.push(...elementsAt(page, set, 'item'));
    NextToken = textAt(page, 'nextToken');
  } while (NextToken);
  return items;
}

/** EC2's `Filter` parameters, from the accepted values by filter name. */
export const filtersOf = (filters: Readonly<Record<string, readonly string[]>>): Fields =>
  Object.fromEntries(
    Object.entries(filters).flatMap(([name, values], i) => [
      [`Filter.${i + 1}.Name`, name],
      ...values.map((value, j) => [`Filter.${i + 1}.Value.${j + 1}`, value]),
    ]),
  );

const namedError = (code: string | undefined, message: string | undefined, status: number): Error =>
  Object.assign(new Error(message ?? `unexpected response with status ${status}`), {
    name: code ?? 'UnknownError',
    $metadata: { httpStatusCode: status },
  });

export interface XmlElement {
  readonly name: string;
  readonly children: XmlElement[];
  text: string;
}

const ENTITIES: Fields = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Returns the root element. Enough for these responses, which have neither comments nor meaningful attributes. */
function parseXml(xml: string): XmlElement {
  const document: XmlElement = { name: '', children: [], text: '' };
  const open = [document];
  for (const [tag, closing, name, content] of xml.matchAll(/<\?[^>]*>|<(\/?)([\w:]+)[^>]*>|([^<]+)/g)) {
    const parent = open.at(-1) ?? document;
    if (content) parent.text += content.replace(/&(\w+);/g, (entity, key) => ENTITIES[key] ?? entity);
    else if (closing) open.pop();
    else if (name) {
      const element = { name, children: [], text: '' };
      parent.children.push(element);
      if (!tag.endsWith('/>')) open.push(element);
    }
  }
  // A response that was cut off has no root.
  return (open.length === 1 && document.children[0]) || document;
}

export const elementsAt = (root: XmlElement, ...path: readonly string[]): readonly XmlElement[] =>
  path.reduce((found, step) => found.flatMap(({ children }) => children.filter(({ name }) => name === step)), [root]);

export const textAt = (root: XmlElement, ...path: readonly string[]): string | undefined =>
  elementsAt(root, ...path)[0]?.text;
