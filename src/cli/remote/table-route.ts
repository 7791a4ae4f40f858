import { controllerStack, runsOnInstance, tableOf } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { Paths } from '../../model/paths.ts';

/** The tables of those clusters whose controller has its own instance, by that controller's owner ID. */
export const instanceTablesOf = (specs: readonly ClusterSpec[]): NonNullable<Paths['instances']> =>
  Object.fromEntries(specs.filter(runsOnInstance).map((spec) => [controllerStack(spec.metadata.name), tableOf(spec)]));

/** Paths with which requests, events and the provider use the table and region of this cluster's controller. */
export const pathsOnInstance = (paths: Paths, spec: ClusterSpec): Paths => ({
  ...paths,
  table: tableOf(spec).table,
  instances: instanceTablesOf([spec]),
});
