import type { InfrastructureView } from '../observed.ts';

/** The infrastructure as stored in a status file's observation, where `shared` has been called `carriers` since 0.1. */
export type KeptInfrastructure = Omit<InfrastructureView, 'shared'> & {
  readonly carriers: InfrastructureView['shared'];
};

export const keepInfrastructure = ({ shared, ...rest }: InfrastructureView): KeptInfrastructure => ({
  ...rest,
  carriers: shared,
});

export const readInfrastructure = ({ carriers, ...rest }: KeptInfrastructure): InfrastructureView => ({
  ...rest,
  shared: carriers,
});
