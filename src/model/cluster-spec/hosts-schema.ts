import { z } from 'zod';
import { isWholeHostKey } from '../hosts/host-key.ts';
import { MANAGERS } from '../ids.ts';
import { parseAddress } from './network.ts';
import { DESTINATION } from './ssh-destination.ts';
import { sshSchema } from './ssh-schema.ts';

/** Existing servers that skep reaches over SSH. Lists only supported fields. */

/** A host name as Linux allows it and Docker lists it. */
const HOSTNAME = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;
/** `ssh-ed25519 AAAA…`, as in `/etc/ssh/ssh_host_ed25519_key.pub`, with an optional comment. */
const HOST_KEY = /^[a-z][a-z0-9@.-]+ [A-Za-z0-9+/]{32,}={0,2}( \S+)?$/;

export const hostsSchema = z.strictObject({
  ssh: sshSchema,
  machines: z
    .array(
      z.strictObject({
        name: z
          .string()
          .regex(HOSTNAME, 'a host name')
          .describe("The server's own host name, as `hostname` prints it and `docker node ls` lists it"),
        ssh: z
          .string()
          .regex(DESTINATION, 'what you type after ssh, such as deploy@203.0.113.12, or an alias of ~/.ssh/config')
          .describe('What you type after ssh. A port may follow, as in deploy@203.0.113.12:2222'),
        pool: z
          .string()
          .min(1)
          .max(20)
          .meta({ examples: [MANAGERS] })
          .nullable()
          .default(null)
          .describe('The pool that the machine serves. Default: it is a spare for any pool of workers'),
        zone: z
          .string()
          .regex(/^[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?$/, 'a DNS label')
          .default('default')
          .describe('Machines that fail together, such as those of a rack or a data centre, have the same zone'),
        address: z
          .string()
          .refine((text) => parseAddress(text) !== null, { error: 'no IPv4 address (allowed: one such as 10.0.0.21)' })
          .nullable()
          .default(null)
          .describe(
            "The address at which the other nodes reach the machine. Default: the machine's own address by which ssh comes in",
          ),
        hostKey: z
          .string()
          .regex(HOST_KEY, 'a public host key such as "ssh-ed25519 AAAA…"')
          .refine(isWholeHostKey, { error: 'not a whole host key (allowed: one that skep trust wrote)' })
          .nullable()
          .default(null)
          .describe(
            "The machine's public host key. Default: what known_hosts says. ssh accepts a new key once and notes it there",
          ),
      }),
    )
    .min(1)
    .describe('The servers, in the order in which pools take them'),
});

/** `spec.hosts`, normalized. */
export type HostsBlock = z.output<typeof hostsSchema>;
export type HostEntry = HostsBlock['machines'][number];
