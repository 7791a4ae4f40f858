/** The names that the AWS SDKs give these services in `AWS_ENDPOINT_URL_…`. */
const VARIABLE_SUFFIXES = {
  ec2: 'EC2',
  sts: 'STS',
  elasticloadbalancing: 'ELASTIC_LOAD_BALANCING_V2',
  servicequotas: 'SERVICE_QUOTAS',
  freetier: 'FREETIER',
} as const;
export type SignedService = keyof typeof VARIABLE_SUFFIXES;

/** The Free Tier API has one endpoint for all commercial regions. */
const FREE_TIER = { url: 'https://freetier.us-east-1.api.aws', region: 'us-east-1' };
const COMMERCIAL_DOMAINS = ['amazonaws.com', 'api.aws'];

/**
 * The endpoint and the signing region of a service that has no SDK client here. Unless a variable names it, it follows
 * from CloudFormation's, which the SDK has resolved for the partition, FIPS and dual-stack.
 */
export function serviceEndpoint(
  service: SignedService,
  cloudformation: URL,
  region: string,
  env: Readonly<Record<string, string | undefined>>,
): { readonly url: URL; readonly region: string } {
  const configured =
    env[`AWS_ENDPOINT_URL_${VARIABLE_SUFFIXES[service]}`] ||
    (env.AWS_ENDPOINT_URL_CLOUDFORMATION && env.AWS_ENDPOINT_URL);
  if (configured && env.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS !== 'true') {
    if (!URL.canParse(configured))
      throw new Error(`the endpoint that the environment sets for ${service} is not a URL`);
    return { url: new URL(configured), region };
  }
  // A VPC endpoint serves only CloudFormation.
  const regional = /^(?:vpce-[\w-]+\.)?cloudformation(-fips)?\.([\w-]+)\.(?:vpce\.)?(.+)$/;
  const [, fips = '', hostRegion, domain = ''] = regional.exec(cloudformation.hostname) ?? [];
  // Any other custom endpoint, such as an emulator, receives the calls to all services.
  if (hostRegion !== region) return { url: cloudformation, region };
  if (service === 'freetier' && COMMERCIAL_DOMAINS.includes(domain))
    return { ...FREE_TIER, url: new URL(FREE_TIER.url) };
  const url = new URL(cloudformation);
  url.hostname = `${service}${fips}.${region}.${domain}`;
  return { url, region };
}
