import type { InfrastructureView } from '../observed.ts';

/** The infrastructure as stored in a status file's observation, where `shared` has been called `carriers` since 0.1. */
export type StoredInfrastructure = Omit<InfrastructureView, 'shared'> & {
  readonly carriers: InfrastructureView['shared'];
};

export const toStoredInfrastructure = ({ shared, ...rest }: InfrastructureView): StoredInfrastructure => ({
  ...rest,
  carriers: shared,
});

export const fromStoredInfrastructure = ({ carriers, ...rest }: StoredInfrastructure): InfrastructureView => ({
  ...rest,
  shared: carriers,
});
