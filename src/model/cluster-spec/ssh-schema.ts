import { z } from 'zod';
import { JUMP, SSH_USER } from './ssh-destination.ts';

const file = () => z.string().regex(/^[^-\s"][^"\r\n]*$/, 'a path, relative to the spec file');

const jump = () =>
  z.string().refine((text) => JUMP.test(text), {
    error: 'invalid bastion (allowed: a destination as for ssh -J, such as ops@bastion.example.com)',
  });

export const sshSchema = z
  .strictObject({
    user: z
      .string()
      .regex(SSH_USER, 'a user name')
      .nullable()
      .default(null)
      .describe("User for machines that do not specify one. Default: ssh's default"),
    identityFile: file()
      .nullable()
      .default(null)
      .describe("Private key. Default: your SSH agent and ssh's default keys"),
    config: file().nullable().default(null).describe('SSH config file to use instead of ~/.ssh/config'),
    jump: z
      .union([jump(), z.array(jump()).min(1).max(10)])
      .nullable()
      .default(null)
      .describe(
        'Bastion for all machines, as with `ssh -J`. Given a list, skep uses the first one that accepts the login',
      ),
  })
  .prefault({})
  .describe("SSH settings for all machines. Unset options use ssh's defaults: ~/.ssh/config, agents, known_hosts");

/** The SSH settings for all machines of a cluster. */
export type SshSettings = z.output<typeof sshSchema>;
