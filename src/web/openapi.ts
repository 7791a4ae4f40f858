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

const json = (schema: object) => ({ 'application/json': { schema } });
const refTo = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const plain = (schema: z.ZodType, io: 'input' | 'output' = 'output'): object => {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io });
  return rest;
};

const error = (description: string) => ({ description, content: json(refTo('Error')) });
const DENIED = { 401: error('A token is needed') };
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
      { name: 'If-None-Match', in: 'header', description: 'The ETag that you have', schema: { type: 'string' } },
    ],
    responses: {
      200: { description: 'The file as it is', content: json(refTo(schema)) },
      304: { description: 'It is the one that you have' },
      ...DENIED,
      404: error('There is none'),
    },
  },
});

function eventParameters(): object[] {
  const { properties = {} } = plain(eventsQuerySchema, 'input') as {
    properties?: Record<string, { description?: string }>;
  };
  return Object.entries(properties).map(([name, { description, ...schema }]) => ({
    name,
    in: 'query',
    description,
    schema,
  }));
}

/** All routes of the API. The schemas of status files are those of `skep schema`. */
export function openApiDocument(version: string): object {
  const status = (kind: StatusFileKind): object => {
    const { $schema: _, ...rest } = statusJsonSchema(kind);
    return rest;
  };
  return {
    openapi: '3.1.0',
    info: { title: 'skep', version, description: 'How clusters are, and requests to skep. Changes are made in files.' },
    // Relative to this document, so that it works under any proxy path prefix.
    servers: [{ url: '..' }],
    security: [{}, { token: [] }],
    paths: {
      '/api/clusters': file('The fleet at a glance', 'FleetIndex'),
      '/api/clusters/{name}': file('One cluster', 'ClusterStatus', [NAME]),
      '/api/source': file('The specs directory', 'SourceStatus'),
      '/api/controller': file('The heartbeat of the controller', 'ControllerStatus'),
      '/api/events': {
        get: {
          summary: 'What happened',
          parameters: eventParameters(),
          responses: {
            200: { description: 'The latest events', content: json(refTo('Events')) },
            400: error('A parameter is wrong'),
            ...DENIED,
            503: error('They cannot be read'),
          },
        },
      },
      '/api/clusters/{name}/intents': {
        post: {
          summary: 'Asks skep for something, as `skep pause` and its kin do',
          parameters: [NAME],
          requestBody: { required: true, content: json(refTo('Intent')) },
          responses: {
            202: { description: 'Written down; skep takes it up in a moment', content: json(refTo('Accepted')) },
            400: error('The request is wrong'),
            ...DENIED,
            403: error('The token may only look'),
            404: error('There is no such cluster'),
            409: error('No hold waits for this request, or its time is over'),
            413: error('The request is too large'),
            415: error('The request does not say that it is JSON'),
            503: error('It could not be written'),
          },
        },
      },
      '/api/openapi.json': { get: { summary: 'This document', responses: { 200: { description: 'It' }, ...DENIED } } },
    },
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      schemas: {
        FleetIndex: status('index'),
        ClusterStatus: status('status'),
        SourceStatus: status('source'),
        ControllerStatus: status('controller'),
        Events: plain(eventsSchema),
        Intent: plain(intentSchema, 'input'),
        Accepted: plain(acceptedSchema),
        Error: plain(errorSchema),
      },
    },
  };
}
