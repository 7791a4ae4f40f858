import { z } from 'zod';
import { DESTINATION } from '../../../model/cluster-spec/ssh-destination.ts';
import type { Cost } from '../../../model/prices.ts';

/**
 * The protocol between skep and a cloud provider plugin: see docs/reference/cloud-plugins.md. Both sides ignore unknown fields. A
 * missing field means "unknown", never 0 or none.
 */

/** Incremented only if an older plugin would cause harm. */
const VERSION = 1;

/** A machine's tags. At most 63 characters of a–z, 0–9 and `-`, which every cloud accepts. */
export type Tags = Readonly<Record<string, string>>;

/** The spec's `spec.cloud.machine` block. Opaque to skep. */
export type MachineSettings = Readonly<Record<string, unknown>>;

interface NewMachine {
  readonly name: string;
  readonly zone: string | null;
  /** For cloud-init. Contains a secret. */
  readonly userData: string;
  readonly tags: Tags;
}

interface MachineRef {
  readonly id: string;
  readonly name: string;
}

/** Each request is one run of the plugin. */
export type PluginRequest =
  | { readonly do: 'list' | 'about' }
  | { readonly do: 'create'; readonly machine: NewMachine }
  | { readonly do: 'delete' | 'start'; readonly machine: MachineRef }
  | { readonly do: 'end'; readonly cluster: string };

export interface Requester {
  readonly owner: string;
  readonly settings: MachineSettings;
}

export const requestText = ({ owner, settings }: Requester, request: PluginRequest): string =>
  `${JSON.stringify({ v: VERSION, owner, settings, ...request })}\n`;

const optionalOrNull = <T extends z.ZodType>(type: T) => type.nullish().transform((value) => value ?? null);

const machineSchema = z.object({
  id: z.string().min(1),
  name: z.string().min(1),
  /** `failed`: only a part of the machine exists, such as its disk. skep deletes it. */
  state: z.enum(['starting', 'running', 'stopped', 'deleting', 'failed']),
  zone: optionalOrNull(z.string()),
  /** The size name, as in `about`. */
  size: z.string().nullish(),
  /** The SSH destination. Validated because any other value would make skep's persisted state unreadable. */
  address: optionalOrNull(z.string().regex(DESTINATION, 'invalid address')),
  /** The address that the cluster's other machines use. If null, they use `address`. */
  private: optionalOrNull(z.string().min(1)),
  createdAt: optionalOrNull(z.iso.datetime({ offset: true })),
  /** When the cloud will reclaim the machine. */
  ends: optionalOrNull(z.iso.datetime({ offset: true })),
  tags: z.record(z.string(), z.string()),
});

/** A machine as listed by the plugin. */
export type PluginMachine = z.output<typeof machineSchema> & {
  /** The cost according to `about`. Undefined if unknown. */
  readonly cost?: Cost;
};

const listingSchema = z.object({
  /** The account of these machines. Different credentials may select a different account. */
  account: optionalOrNull(z.string().min(1)),
  // Pages of a cloud's response may overlap. Deduplicate by ID, or skep would delete the machine as its own duplicate.
  machines: z
    .array(machineSchema)
    .transform((machines) => [...new Map(machines.map((machine) => [machine.id, machine])).values()]),
});

/** All machines with skep's tags in this account, of all owners. */
export type MachineListing = Omit<z.output<typeof listingSchema>, 'machines'> & {
  readonly machines: readonly PluginMachine[];
  /** The cloud's catalog. Undefined if the plugin does not report it. */
  readonly about?: Catalog;
};

/**
 * `refused`: a retry helps only after a change. `full`: no capacity in this zone. `busy`: retry later. `denied`:
 * invalid credentials. `unsupported`: the plugin does not implement the request.
 */
const ERROR_KINDS = ['refused', 'full', 'busy', 'denied', 'unsupported'] as const;

const sizeSchema = z.object({
  name: z.string().min(1),
  /** Null if the same in all zones. */
  zone: optionalOrNull(z.string()),
  cpus: optionalOrNull(z.number()),
  memoryGiB: optionalOrNull(z.number()),
  perHour: optionalOrNull(z.number().min(0)),
  /** The monthly price cap. If null, a month costs the sum of its hours. */
  perMonth: optionalOrNull(z.number().min(0)),
  /** ISO 4217. */
  currency: optionalOrNull(z.string().regex(/^[A-Z]{3}$/, 'invalid currency code')),
  /** Whether there is currently capacity for this size. */
  available: z.boolean().nullish(),
});
export type Size = z.output<typeof sizeSchema>;

const aboutSchema = z.object({
  /** The setting that names a size. */
  sizeIn: optionalOrNull(z.string()),
  sizes: optionalOrNull(z.array(sizeSchema)).transform((sizes) => sizes ?? []),
  zones: optionalOrNull(z.array(z.string())),
  /** The default zone, used if a spec names none. */
  zone: optionalOrNull(z.string()),
  /** The setting that names an image. */
  imageIn: optionalOrNull(z.string()),
  images: optionalOrNull(z.array(z.string())),
  /** Groups of zones that share a private network. */
  networks: optionalOrNull(z.array(z.array(z.string()))),
  /** The minimum interval for polling the listing, in seconds. */
  every: optionalOrNull(z.number().min(0)),
});

/** A cloud's catalog. */
export type Catalog = z.output<typeof aboutSchema>;

const doneSchema = z.object({ id: optionalOrNull(z.string().min(1)) });

const errorSchema = z.object({
  error: z.object({
    kind: z.enum(ERROR_KINDS),
    message: z.string(),
    /** In seconds. */
    retryAfter: optionalOrNull(z.number().min(0)),
  }),
});

/** `unclear`: it is unknown whether the request took effect, so skep must check the listing. */
export interface PluginError {
  readonly kind: (typeof ERROR_KINDS)[number] | 'unclear';
  /** A user-facing message, without secrets. */
  readonly message: string;
  readonly retryAfterMs: number | null;
}

/** The plugin completed the request. */
export interface MutationResult {
  /** The ID of the created machine. Null if the plugin does not report it. */
  readonly id: string | null;
}

export type PluginResponse =
  | { readonly error: PluginError }
  | { readonly listing: MachineListing }
  | { readonly about: Catalog }
  | { readonly done: MutationResult };

/**
 * Parses the output of a plugin that exited with 0. Anything but a complete response is `unclear`.
 * @param excerpt returns the start of the output without secrets, for the error message
 */
export function parseResponse(request: PluginRequest['do'], text: string, excerpt: () => string): PluginResponse {
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    return unclear(
      text.trim() === '' ? 'the response is empty' : `the response is not valid JSON, and begins with: ${excerpt()}`,
    );
  }
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return unclear('the response is not a JSON object');
  if ('error' in body) {
    const { data } = errorSchema.safeParse(body);
    if (!data) return unclear('the response contains an unrecognized error');
    const { kind, message, retryAfter } = data.error;
    return { error: { kind, message, retryAfterMs: retryAfter === null ? null : retryAfter * 1_000 } };
  }
  if (request === 'about') {
    const about = aboutSchema.safeParse(body);
    return about.success ? { about: about.data } : unclear(describeSchemaError('the cloud catalog', about.error));
  }
  if (request !== 'list') {
    const done = doneSchema.safeParse(body);
    return done.success ? { done: done.data } : unclear('the id in the response is not a valid string');
  }
  const listing = listingSchema.safeParse(body);
  if (listing.success) return { listing: listing.data };
  return unclear(describeSchemaError('the machine list', listing.error));
}

function describeSchemaError(subject: string, { issues: [first] }: z.ZodError): string {
  return `${subject} is invalid at ${first?.path.join('.') || 'the top level'}: ${first?.message}`;
}

export const unclear = (message: string): { readonly error: PluginError } => ({
  error: { kind: 'unclear', message, retryAfterMs: null },
});
