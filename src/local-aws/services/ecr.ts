import type { AwsService } from '../protocol/service.ts';

const TOKEN_TTL_S = 12 * 60 * 60;

/** The login of Amazon ECR, for credential helpers. The emulator has no registry, and every token is `AWS:none`. */
export const createRegistryLoginService = (now: () => number): AwsService => ({
  GetAuthorizationToken: (_, { account, region }) => ({
    authorizationData: [
      {
        authorizationToken: btoa('AWS:none'),
        expiresAt: Math.floor(now() / 1_000) + TOKEN_TTL_S,
        proxyEndpoint: `https://${account}.dkr.ecr.${region}.amazonaws.com`,
      },
    ],
  }),
});
