import type { fromTemporaryCredentials } from '@aws-sdk/credential-providers';
import { credentialOptions } from './request-handler.ts';

type Credentials = ReturnType<typeof fromTemporaryCredentials>;

/** An IAM role from a cluster spec. skep assumes it with the SDK's default credentials. */
export interface IamRole {
  readonly arn: string;
  readonly externalId: string | null;
}

/** The credentials and the region of an SDK client. The SDK finds whichever is omitted. */
export interface ClientIdentity {
  readonly region?: string;
  readonly credentials?: Credentials;
}

/** The SDK refreshes these credentials a few minutes before they expire, so no restart is needed. */
export function credentialsOf({ arn: RoleArn, externalId }: IamRole): Credentials {
  let provider: Promise<Credentials> | null = null;
  return async (identity) => {
    provider ??= load();
    return (await provider)(identity);
  };

  /** Imported lazily, because most clusters are in skep's own account. */
  async function load(): Promise<Credentials> {
    const { fromTemporaryCredentials: createProvider, fromNodeProviderChain } = await import(
      '@aws-sdk/credential-providers'
    );
    const params = { RoleArn, RoleSessionName: 'skep', ...(externalId === null ? {} : { ExternalId: externalId }) };
    return createProvider({ params, masterCredentials: fromNodeProviderChain(credentialOptions()) });
  }
}
