import { z } from 'zod';

/** Lower case, at least two labels, and no IP address. A host becomes part of the proxy's configuration. */
const HOST = /^(?=.{4,253}$)([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])$/;

/** Whole segments, other than `.` and `..`. Without braces, because Docker and Caddy both expand them in the configuration. */
const PATH = /^(\/(?!\.\.?(\/|$))[A-Za-z0-9._~-]+)+$/;
const MAX_PATH_LENGTH = 200;
/** The proxy answers the authority's challenges below this path. */
export const CHALLENGE_PATH = '/.well-known/acme-challenge/';

export const hostSchema = z
  .string()
  .regex(HOST, 'a domain name in lower case such as shop.example.com, without a scheme, port, path or wildcard');

export const LETS_ENCRYPT = 'https://acme-v02.api.letsencrypt.org/directory';
/**
 * The release that test/env/https-tools.sh builds. It has no digest, because the official image is rebuilt under the same
 * tag. When you raise it, add the old name to `FORMER_PROXY_IMAGES` in sites/proxy-image.ts.
 */
export const DEFAULT_PROXY_IMAGE = 'caddy:2.11.9';

export const routeSchema = z.strictObject({
  host: hostSchema
    .meta({ examples: ['shop.example.com'] })
    .describe('The domain name. Its DNS records must lead to ports 80 and 443 of the nodes'),
  path: z
    .string()
    .max(MAX_PATH_LENGTH)
    .regex(
      PATH,
      'a path such as /api, of letters, digits and ._~-, without a trailing slash, a wildcard or a .. segment',
    )
    .meta({ examples: ['/api'] })
    .optional()
    .describe('Serve only this path and those below it. The longest match wins; if omitted: the rest of the host'),
  stripPath: z
    .boolean()
    .optional()
    .describe('Remove `path` from each request, so that the service gets /users for /api/users; if omitted: false'),
  redirectFrom: z
    .array(hostSchema)
    .meta({ examples: [['www.example.com']] })
    .optional()
    .describe('Other domain names, which redirect to `host`. Each needs DNS records too. Not with `path`'),
  service: z
    .string()
    .regex(/^[a-zA-Z0-9][\w.-]{0,62}$/, 'the name of a service in the Compose files')
    .describe('The service as the Compose files name it'),
  port: z.int().min(1).max(65_535).describe('The port on which its containers serve HTTP. It need not be published'),
  certificate: z
    .string()
    .min(1)
    .optional()
    .describe(
      'A PEM file with your own certificate chain and its key, relative to this file; if omitted: skep orders a certificate',
    ),
});

export const httpsSchema = z.strictObject({
  acme: z
    .strictObject({
      email: z
        .string()
        .regex(/^[^\s@]+@[^\s@]+$/, 'an email address')
        .meta({ examples: ['ops@example.com'] })
        .describe('The contact address of the account'),
      directory: z
        .string()
        .regex(/^https:\/\/[\w.:[\]-]+(\/\S*)?$/, 'an https:// URL')
        .meta({ examples: [LETS_ENCRYPT] })
        .optional()
        .describe("The authority's ACME directory; if omitted: that of Let's Encrypt. Required for provider local"),
      selfCheck: z
        .boolean()
        .default(true)
        .describe('Order only after the controller has reached the proxy through the domain name'),
      nameserver: z
        .union([
          z.ipv4(),
          z.string().regex(/^\d{1,3}(\.\d{1,3}){3}:\d{1,5}$/, 'an IPv4 address, with an optional port'),
        ])
        .optional()
        .describe("The DNS server for that check; if omitted: that of the controller's host"),
    })
    .optional()
    .describe("The account that orders certificates. By naming it, you accept the authority's terms of service"),
  image: z
    .string()
    .min(1)
    .optional()
    .describe(
      `The image of the proxy: Caddy 2.6 or later, and 2.11.2 or later to hold requests that have a body; if omitted: ${DEFAULT_PROXY_IMAGE}`,
    ),
  trustedProxies: z
    .array(z.union([z.cidrv4(), z.cidrv6(), z.ipv4(), z.ipv6()], 'an IP address or a network such as 203.0.113.0/24'))
    .optional()
    .meta({ examples: [['203.0.113.0/24']] })
    .describe(
      'The addresses of a CDN, tunnel or HTTP load balancer, whose X-Forwarded-For and X-Forwarded-Proto are believed. Never list a TCP load balancer; if omitted: none',
    ),
});

export type AcmeSettings = NonNullable<z.output<typeof httpsSchema>['acme']>;
