import { z } from 'zod';
import { JUMP, SSH_USER } from './ssh-destination.ts';

const file = () => z.string().regex(/^[^-\s"][^"\r\n]*$/, 'a path, from the document on');

const jump = () =>
  z.string().refine((text) => JUMP.test(text), {
    error: 'no bastion (allowed: what you type after ssh -J, such as ops@bastion.example.com)',
  });

export const sshSchema = z
  .strictObject({
    user: z
      .string()
      .regex(SSH_USER, 'a user name')
      .nullable()
      .default(null)
      .describe('The user for machines that name none. Default: what ssh itself takes'),
    identityFile: file().nullable().default(null).describe('Private key. Default: your agent, and what ssh finds'),
    config: file().nullable().default(null).describe('The configuration to use instead of ~/.ssh/config'),
    jump: z
      .union([jump(), z.array(jump()).min(1).max(10)])
      .nullable()
      .default(null)
      .describe(
        'A bastion through which skep reaches all machines, as after `ssh -J`. Of a list, skep takes the first that lets it in',
      ),
  })
  .prefault({})
  .describe('How skep reaches all machines. ssh decides what is not set here: ~/.ssh/config, agents, known_hosts');

/** The SSH settings for all machines of a cluster. */
export type SshSettings = z.output<typeof sshSchema>;
