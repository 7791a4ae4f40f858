import { z } from 'zod';
import { type StatusFileKind, statusJsonSchema } from '../model/status/status-schema.ts';
import {
  acceptedSchema,
  CLUSTER_NAME,
  errorSchema,
  eventsQuerySchema,
  eventsSchema,
  intentSchema,
} from './api-schema.ts';
import {
  logsQuerySchema,
  logsSchema,
  restartRequestSchema,
  restartSchema,
  serviceSchema,
} from './service/api-schema.ts';

const json = (schema: object) => ({ 'application/json': { schema } });
const refTo = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const toJsonSchema = (schema: z.ZodType, io: 'input' | 'output' = 'output'): object => {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io });
  return rest;
};

const error = (description: string) => ({ description, content: json(refTo('Error')) });
const DENIED = { 401: error('A token is required') };
const NAME = {
  name: 'name',
  in: 'path',
  required: true,
  description: "The cluster's name",
  example: 'demo',
  schema: { type: 'string', pattern: CLUSTER_NAME.source },
};

/** A status file, byte for byte. */
const file = (summary: string, schema: string, parameters: readonly object[] = []) => ({
  get: {
    summary,
    parameters: [
      ...parameters,
      { name: 'If-None-Match', in: 'header', description: 'The ETag of the cached copy', schema: { type: 'string' } },
    ],
    responses: {
      200: { description: 'The current status file', content: json(refTo(schema)) },
      304: { description: 'Not modified' },
      ...DENIED,
      404: error('Not found'),
    },
  },
});

function queryParameters(query: z.ZodType): object[] {
  const { properties = {} } = toJsonSchema(query, 'input') as {
    properties?: Record<string, { description?: string }>;
  };
  return Object.entries(properties).map(([name, { description, ...schema }]) => ({
    name,
    in: 'query',
    description,
    schema,
  }));
}

const SERVICE = {
  name: 'service',
  in: 'path',
  required: true,
  description: "The service's name",
  example: 'shop_web',
  schema: { type: 'string', pattern: '^[a-zA-Z0-9][a-zA-Z0-9_-]*$' },
};
const UNKNOWN_SERVICE = { 404: error('The cluster or the service does not exist') };

/** An operation that needs a token with the act permission, also on loopback. */
const restricted = (summary: string, responses: object, query: readonly object[] = []) => ({
  summary,
  security: [{ token: [] }],
  parameters: [NAME, SERVICE, ...query],
  responses: {
    400: error('Invalid request'),
    ...DENIED,
    403: error('A token with the act permission is required'),
    ...UNKNOWN_SERVICE,
    503: error('The swarm cannot be queried'),
    ...responses,
  },
});

function servicePaths(): object {
  const path = '/api/clusters/{name}/services/{service}';
  const logs = (summary: string, response: object) => {
    const responses = { 200: response, 429: error('Too many clients are reading logs') };
    return { get: restricted(summary, responses, queryParameters(logsQuerySchema)) };
  };
  return {
    [path]: {
      get: {
        summary: 'Health, cause of failure, tasks and resource usage of a service',
        parameters: [NAME, SERVICE],
        responses: {
          200: { description: 'Contains no log text', content: json(refTo('Service')) },
          ...DENIED,
          ...UNKNOWN_SERVICE,
        },
      },
    },
    [`${path}/logs`]: logs('The last log lines of all replicas', {
      description: 'The lines',
      content: json(refTo('Logs')),
    }),
    [`${path}/logs/stream`]: logs('Follow the logs of all replicas', {
      description: 'Server-sent events: `lines` with a Logs object, and `end` with an Error object if the stream stops',
      content: { 'text/event-stream': { schema: { type: 'string' } } },
    }),
    [`${path}/restart`]: {
      post: {
        ...restricted('Start a rolling restart of the service', {
          202: {
            description: "Docker has accepted the restart. The service's `restart` field reports the result",
            content: json(refTo('Restart')),
          },
          409: error('The restart was refused, or Docker did not confirm it'),
          413: error('The request is too large'),
          415: error('The content type is not JSON'),
        }),
        requestBody: { required: true, content: json(refTo('RestartRequest')) },
      },
    },
  };
}

/** All routes of the API. The schemas of status files are those of `skep schema`. */
export function openApiDocument(version: string): object {
  const status = (kind: StatusFileKind): object => {
    const { $schema: _, ...rest } = statusJsonSchema(kind);
    return rest;
  };
  return {
    openapi: '3.1.0',
    info: {
      title: 'skep',
      version,
      description: 'Read cluster status and submit requests to skep. Changes are made in spec files.',
    },
    // Relative to this document, so that it works under any proxy path prefix.
    servers: [{ url: '..' }],
    security: [{}, { token: [] }],
    paths: {
      '/api/clusters': file('Summary of all clusters', 'FleetIndex'),
      '/api/clusters/{name}': file('Status of one cluster', 'ClusterStatus', [NAME]),
      '/api/source': file('The specs directory', 'SourceStatus'),
      '/api/controller': file('The heartbeat of the controller', 'ControllerStatus'),
      '/api/events': {
        get: {
          summary: 'List events',
          parameters: queryParameters(eventsQuerySchema),
          responses: {
            200: { description: 'The latest events', content: json(refTo('Events')) },
            400: error('Invalid parameter'),
            ...DENIED,
            503: error('The events cannot be read'),
          },
        },
      },
      '/api/clusters/{name}/intents': {
        post: {
          summary: 'Submit a request, as `skep pause` and similar commands do',
          parameters: [NAME],
          requestBody: { required: true, content: json(refTo('Intent')) },
          responses: {
            202: { description: 'Accepted; skep will process the request shortly', content: json(refTo('Accepted')) },
            400: error('Invalid request'),
            ...DENIED,
            403: error('The token is read-only'),
            404: error('The cluster does not exist'),
            409: error('No hold matches this request, the rollback is refused, or the expiry time is in the past'),
            413: error('The request is too large'),
            415: error('The content type is not JSON'),
            503: error('The request could not be saved'),
          },
        },
      },
      ...servicePaths(),
      '/api/openapi.json': {
        get: { summary: 'This document', responses: { 200: { description: 'The spec' }, ...DENIED } },
      },
    },
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      schemas: {
        FleetIndex: status('index'),
        ClusterStatus: status('status'),
        SourceStatus: status('source'),
        ControllerStatus: status('controller'),
        Events: toJsonSchema(eventsSchema),
        Intent: toJsonSchema(intentSchema, 'input'),
        Accepted: toJsonSchema(acceptedSchema),
        Service: toJsonSchema(serviceSchema),
        Logs: toJsonSchema(logsSchema),
        RestartRequest: toJsonSchema(restartRequestSchema, 'input'),
        Restart: toJsonSchema(restartSchema),
        Error: toJsonSchema(errorSchema),
      },
    },
  };
}
