import { setMaxListeners } from 'node:events';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { Hono } from 'hono';
import type { Clock } from '../base/clock.ts';
import { withTimeout } from '../base/limit.ts';
import type { Random } from '../base/random.ts';
import { decodeText } from '../base/text-file.ts';
import type { Engine } from '../docker/engine.ts';
import { createRegionApp, type RegisteredService } from './app.ts';
import { keyOf } from './protocol/caller.ts';
import type { AwsCaller } from './protocol/service.ts';
import { openGroups } from './services/autoscaling/open-groups.ts';
import { missingPrograms } from './services/cloudformation/custom/find-program.ts';
import { customHandlers } from './services/cloudformation/custom/handler.ts';
import { functionProviders } from './services/cloudformation/custom/invoke-function.ts';
import { openRecords, ownersOf, withoutSecretsOf } from './services/cloudformation/records.ts';
import type { Fetch } from './services/cloudformation/requests.ts';
import { openStacks } from './services/cloudformation/stacks.ts';
import { tableHandlers } from './services/dynamodb/handler.ts';
import { createTableService } from './services/dynamodb/service.ts';
import { createTableStore } from './services/dynamodb/table-store.ts';
import { GUEST_ENDPOINT } from './services/ec2/guest-files.ts';
import { instanceHandlers } from './services/ec2/instance-handler.ts';
import { createInstances } from './services/ec2/instances.ts';
import { keyPairHandlers, publicKeyOf } from './services/ec2/key-pairs.ts';
import { regionOf } from './services/ec2/metadata.ts';
import { networkHandlers } from './services/ec2/networks.ts';
import { REDISCOVERY_TIMEOUT_MS } from './services/ec2/restart-after-reboot.ts';
import { keepsRootDisk } from './services/ec2/root-disks.ts';
import { securityGroupActions } from './services/ec2/security-groups.ts';
import { signalAddressesOf } from './services/ec2/signals.ts';
import { createAttachVolume, volumeHandlers } from './services/ec2/volumes.ts';
import { waitConditionHandlers } from './services/ec2/wait-conditions.ts';
import { createRegistryLoginService } from './services/ecr.ts';
import { openBalancers } from './services/elb/balancers.ts';
import { openManualChanges } from './services/elb/manual-changes.ts';
import { createFunctions } from './services/lambda/functions.ts';
import { openObjects } from './services/s3.ts';
import { createParameterService, parameterHandlers } from './services/ssm.ts';
import { createIdentityService } from './services/sts.ts';
import { persistentIdOf, type Store } from './store.ts';
import { type Strictness, strictAutoScaling, strictCloudFormation } from './strict.ts';
import type { ResourceHandlers } from './template/handler.ts';
import { taggedImage } from './template/image-tags.ts';
import type { StackResource } from './template/stack.ts';

export interface RegionOptions {
  /** The caller closes the store after closing the region. */
  readonly store: Store;
  readonly engine: Engine;
  readonly clock: Clock;
  readonly random: Random;
  /** Maps an EC2 image ID to a Docker image name. */
  imageOf(image: string): string;
  /** The Engine API `HostConfig` settings that a container needs to run a nested Docker engine. */
  readonly hostConfig: Readonly<Record<string, unknown>>;
  /** Fallback for a Docker engine that rejects `hostConfig`, for example because it forbids privileged containers. */
  readonly lesserConfig?: Readonly<Record<string, unknown>>;
  /** Omitted for a region that responds at once and in full. */
  readonly strict?: Strictness;
  /** Whether updates of the stack with this name currently fail at their first resource, and are rolled back. */
  failsUpdate?(stack: string): boolean;
  /** Directory for the logs of failed instances. */
  readonly logs: string;
  /** Prints a line for the user about a slow operation or a background failure. */
  notify(text: string): void;
  /** Reports unexpected errors. */
  report(error: unknown): void;
}

/** An emulated AWS region on one host, with the services that swarm templates need. */
export interface Region {
  readonly app: Hono;
  /** Stops all work. Operations in progress resume when the region is reopened. */
  close(): Promise<void>;
}

export function openRegion(options: RegionOptions): Region {
  const { store, engine, clock, random, strict } = options;
  const recordsOf = openRecords(store, clock);
  const allStacks = () => ownersOf(store).flatMap((owner) => recordsOf(owner).list());
  const closing = new AbortController();
  setMaxListeners(0, closing.signal); // each instance adds several listeners
  const instances = createInstances({
    ...options,
    // A failure of user data quotes its command.
    notify: (text) => options.notify(withoutSecretsOf(allStacks(), text)),
    owner: persistentIdOf('name', store, random),
    closed: closing.signal,
    imageOf: (image, resource) => taggedImage(image, tagsOf(resource)) ?? options.imageOf(image),
    answer: (request) => guestApp.fetch(request),
    publicKeyOf: (spec) => publicKeyOf(store, { account: spec.account, region: regionOf(spec) }, spec.keyName ?? ''),
    keepsDisk: (id) => keepsRootDisk(store, id),
    withLocalUrls: (userData) => objects.withUrlsAt(GUEST_ENDPOINT, userData),
  });
  /** The tags of the stack that contains the resource with this key or `Ref`. */
  const tagsOf = (resource: string): Readonly<Record<string, string>> =>
    allStacks().find(({ stack }) =>
      stack?.resources.some(({ key, returnValues }) => key === resource || returnValues.ref === resource),
    )?.wanted.tags ?? {};
  const resourcesIn = (owner: AwsCaller): readonly StackResource[] =>
    recordsOf(owner)
      .list()
      .flatMap(({ stack }) => stack?.resources ?? []);
  const findIn = (owner: AwsCaller) => recordsOf(owner).findResource;
  const groups = openGroups({
    ...options,
    instances,
    awaitSignals: instances.signals.wait,
    findIn,
    resourcesIn,
  });
  const manualChanges = openManualChanges(store, resourcesIn);
  const balancers = openBalancers({
    engine,
    clock,
    image: instances.image,
    owners: () => ownersOf(store),
    contextOf: (owner) => ({
      resources: manualChanges.resourcesIn(owner),
      membersOf: (ref) => groups.membersOf(owner, ref),
    }),
  });
  const functions = createFunctions({
    ...options,
    closed: closing.signal,
    answer: (request) => guestApp.fetch(request),
  });
  const tables = createTableStore(store.db);
  const objects = openObjects(store, clock);
  const attach = createAttachVolume(engine, instances.attachments);
  const handlers: ResourceHandlers = {
    ...networkHandlers(engine, clock),
    ...waitConditionHandlers(instances.signals),
    ...instanceHandlers(instances, attach, findIn),
    ...volumeHandlers(engine, attach, instances.attachments, findIn),
    ...groups.handlers,
    ...balancers.handlers,
    ...tableHandlers(tables, clock),
    ...parameterHandlers(store, clock),
    ...keyPairHandlers(store, clock),
    ...customHandlers({
      store,
      clock,
      random,
      keyOf,
      templateOf: (context) => recordsOf(context).find(context.stackId)?.wanted.url ?? null,
      api: () => app,
      functionOf: functionProviders({ functions, resourcesIn, findIn, logs: options.logs }),
    }),
  };
  const stacks = openStacks({
    ...options,
    recordsOf,
    handlers,
    missing: missingPrograms,
    refusalOf(step, stack) {
      const { type, returnValues } = step.resource;
      // This is what stops the deletion of a stack whose network has the instances of another stack.
      const isDeleted = stack.operation.kind === 'delete' && step.action === 'delete';
      if (isDeleted && type === 'AWS::EC2::SecurityGroup' && groups.isInUse(stack.context, returnValues.ref))
        return `resource ${returnValues.ref} has a dependent object`;
      const isUpdated =
        stack.operation.kind === 'update' && stack.operation.phase === 'forward' && /create|update/.test(step.action);
      return isUpdated && options.failsUpdate?.(stack.context.stack)
        ? 'Resource handler returned message: "Internal error" (HandlerErrorCode: InternalFailure)'
        : null;
    },
    signal(context, resource, UniqueId, isSuccess) {
      const Status = isSuccess ? 'SUCCESS' : 'FAILURE';
      for (const address of signalAddressesOf(context, resource))
        instances.signals.record(UniqueId, address, JSON.stringify({ Status, UniqueId }));
    },
  });
  const services: Readonly<Record<string, RegisteredService>> = {
    dynamodb: { protocol: 'json', service: createTableService(tables, clock) },
    ssm: { protocol: 'json', service: createParameterService(store, clock) },
    ecr: { protocol: 'json', service: createRegistryLoginService(clock.now) },
    sts: { protocol: 'query', service: createIdentityService(clock.now) },
    // The emulated account is on a paid plan, and only the host limits its instances.
    freetier: { protocol: 'json', service: { GetAccountPlanState: () => ({ accountPlanType: 'PAID' }) } },
    servicequotas: { protocol: 'json', service: { GetServiceQuota: () => ({ Quota: { Value: 10_000 } }) } },
    autoscaling: {
      protocol: 'query',
      service: strict ? strictAutoScaling(groups.services.autoscaling) : groups.services.autoscaling,
    },
    ec2: { protocol: 'ec2', service: { ...groups.services.ec2, ...securityGroupActions(store, resourcesIn) } },
    elasticloadbalancing: { protocol: 'query', service: { ...balancers.service, ...manualChanges.service } },
  };
  function appWith(fetch: Fetch): Hono {
    const service = stacks.serviceWith(fetch);
    const cloudformation: RegisteredService = {
      protocol: 'query',
      service: strict ? strictCloudFormation(service, strict, clock) : service,
    };
    return createRegionApp({ ...services, cloudformation }, random, options.report).route('/', objects.app);
  }
  const app = appWith(async (url) => (await readFromFile(url)) ?? objects.read(url));
  /** The API for processes on instances, which must not read this host's files. */
  const guestApp = appWith(async (url) => objects.read(url));
  return {
    app,
    async close() {
      // Even the shortest command waits for the restart of instances that stopped with the host.
      const rediscovery = withTimeout(
        clock,
        REDISCOVERY_TIMEOUT_MS,
        closing.signal,
        () => instances.rediscovered,
      ).catch(() => {});
      await stacks.close();
      await functions.close();
      await groups.close();
      await balancers.close();
      await rediscovery;
      closing.abort();
    },
  };
}

/** Reads a `file:` URL. Returns null for any other scheme, or if the file cannot be read. */
async function readFromFile(url: string): Promise<string | null> {
  try {
    return url.startsWith('file:') ? decodeText(await readFile(fileURLToPath(url))) : null;
  } catch {
    return null;
  }
}
