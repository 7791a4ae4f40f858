import { z } from 'zod';
import { DESTINATION } from '../../../model/cluster-spec/ssh-destination.ts';
import type { Cost } from '../../../model/prices.ts';

/**
 * What skep and the program of a cloud say to each other: docs/guides/clouds.md. Both sides ignore fields that they do not
 * know. A field that is missing means "not known", never 0 or none.
 */

/** Rises only when an older program would do harm. */
const VERSION = 1;

/** The tags of a machine. Every cloud can keep them: at most 63 characters of a–z, 0–9 and `-`. */
export type Tags = Readonly<Record<string, string>>;

/** What the document says below `spec.cloud.machine`. Only the program understands it. */
export type Settings = Readonly<Record<string, unknown>>;

interface NewMachine {
  readonly name: string;
  readonly zone: string | null;
  /** For cloud-init. Holds a secret. */
  readonly userData: string;
  readonly tags: Tags;
}

interface MachineRef {
  readonly id: string;
  readonly name: string;
}

/** One request is one run of the program. */
export type Request =
  | { readonly do: 'list' | 'about' }
  | { readonly do: 'create'; readonly machine: NewMachine }
  | { readonly do: 'delete' | 'start'; readonly machine: MachineRef }
  | { readonly do: 'end'; readonly cluster: string };

export interface Asker {
  readonly owner: string;
  readonly settings: Settings;
}

export const requestText = ({ owner, settings }: Asker, request: Request): string =>
  `${JSON.stringify({ v: VERSION, owner, settings, ...request })}\n`;

const known = <T extends z.ZodType>(type: T) => type.nullish().transform((value) => value ?? null);

const machineSchema = z.object({
  id: z.string().min(1),
  name: z.string().min(1),
  /** `failed`: only a part was made or is left, such as a disk. skep deletes it. */
  state: z.enum(['starting', 'running', 'stopped', 'deleting', 'failed']),
  zone: known(z.string()),
  /** As `about` calls it. */
  size: z.string().nullish(),
  /** Where ssh reaches it. skep could not read its own notes with anything else in them. */
  address: known(z.string().regex(DESTINATION, 'no address')),
  /** Where the other machines of the cluster reach it. Null: at `address`. */
  private: known(z.string().min(1)),
  createdAt: known(z.iso.datetime({ offset: true })),
  /** When the cloud takes it away. */
  ends: known(z.iso.datetime({ offset: true })),
  tags: z.record(z.string(), z.string()),
});

/** A machine as the program lists it. */
export type ListedMachine = z.output<typeof machineSchema> & {
  /** What it costs, by what `about` tells. Left out: not known. */
  readonly cost?: Cost;
};

const listingSchema = z.object({
  /** Whose machines these are. Other credentials may lead to another account. */
  account: known(z.string().min(1)),
  // Pages of a cloud's answer may overlap. Of two machines with one name skep deletes one by its id.
  machines: z.array(machineSchema).transform((all) => [...new Map(all.map((each) => [each.id, each])).values()]),
});

/** All machines that skep ever tagged in this account, of all owners. */
export type Listing = Omit<z.output<typeof listingSchema>, 'machines'> & {
  readonly machines: readonly ListedMachine[];
  /** What the cloud offers. Left out: its program does not say. */
  readonly about?: About;
};

/**
 * `refused`: asking again helps only after a change. `full`: no room in this zone. `busy`: later. `denied`: the
 * credentials. `unsupported`: the program does not know the request.
 */
const ERROR_KINDS = ['refused', 'full', 'busy', 'denied', 'unsupported'] as const;

const sizeSchema = z.object({
  name: z.string().min(1),
  /** Null: the same in all zones. */
  zone: known(z.string()),
  cpus: known(z.number()),
  memoryGiB: known(z.number()),
  perHour: known(z.number().min(0)),
  /** The most that a month costs. Null: the sum of its hours. */
  perMonth: known(z.number().min(0)),
  /** ISO 4217. */
  currency: known(z.string().regex(/^[A-Z]{3}$/, 'no currency')),
  /** Whether there is room for one now. */
  available: z.boolean().nullish(),
});
export type Size = z.output<typeof sizeSchema>;

const aboutSchema = z.object({
  /** The setting that names a size. */
  sizeIn: known(z.string()),
  sizes: known(z.array(sizeSchema)).transform((sizes) => sizes ?? []),
  zones: known(z.array(z.string())),
  /** Where machines go for which a document names no zone. */
  zone: known(z.string()),
  /** The setting that names an image. */
  imageIn: known(z.string()),
  images: known(z.array(z.string())),
  /** Each is a list of zones whose machines reach each other without the internet. */
  networks: known(z.array(z.array(z.string()))),
  /** How often skep may ask for the list on its own, in seconds. */
  every: known(z.number().min(0)),
});

/** What a cloud offers. */
export type About = z.output<typeof aboutSchema>;

const doneSchema = z.object({ id: known(z.string().min(1)) });

const errorSchema = z.object({
  error: z.object({
    kind: z.enum(ERROR_KINDS),
    message: z.string(),
    /** In seconds. */
    retryAfter: known(z.number().min(0)),
  }),
});

/** `unclear`: it is not known whether the request took effect, so skep has to look. */
export interface ProgramError {
  readonly kind: (typeof ERROR_KINDS)[number] | 'unclear';
  /** For people, without a secret. */
  readonly message: string;
  readonly retryAfterMs: number | null;
}

/** The program did what it was asked. */
export interface Done {
  /** Of the machine that was made. Null: the program does not tell. */
  readonly id: string | null;
}

export type ProgramAnswer =
  | { readonly error: ProgramError }
  | { readonly listing: Listing }
  | { readonly about: About }
  | { readonly done: Done };

export const NO_JSON = 'its answer is no JSON';

/** What a program that ended well has answered. Anything that is not a whole answer is `unclear`. */
export function parseAnswer(request: Request['do'], text: string): ProgramAnswer {
  let said: unknown;
  try {
    said = JSON.parse(text);
  } catch {
    return unclear(text.trim() === '' ? 'it answered nothing' : NO_JSON);
  }
  if (typeof said !== 'object' || said === null || Array.isArray(said)) return unclear('its answer is no JSON object');
  if ('error' in said) {
    const { data } = errorSchema.safeParse(said);
    if (!data) return unclear('it answered an error that skep does not know');
    const { kind, message, retryAfter } = data.error;
    return { error: { kind, message, retryAfterMs: retryAfter === null ? null : retryAfter * 1_000 } };
  }
  if (request === 'about') {
    const about = aboutSchema.safeParse(said);
    return about.success ? { about: about.data } : unclear(faultIn('what it says of its cloud', about.error));
  }
  if (request !== 'list') {
    const done = doneSchema.safeParse(said);
    return done.success ? { done: done.data } : unclear('the id in its answer is no text');
  }
  const listing = listingSchema.safeParse(said);
  if (listing.success) return { listing: listing.data };
  return unclear(faultIn('its list', listing.error));
}

function faultIn(what: string, { issues: [first] }: z.ZodError): string {
  return `${what} has a fault at ${first?.path.join('.') || 'the top'}: ${first?.message}`;
}

export const unclear = (message: string): { readonly error: ProgramError } => ({
  error: { kind: 'unclear', message, retryAfterMs: null },
});
