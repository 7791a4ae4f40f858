import type { Command } from 'commander';

export const withSettingOptions = (command: Command): Command =>
  command
    .option('--notify-file <file>', 'send this list of notification receivers to the managers')
    .option('--sops-key-file <file>', 'send this age key, with which the managers decrypt sops files')
    .option('--registry-auth-file <file>', "send these registry logins, in the format of Docker's config.json")
    .option('--git-key-file <file>', 'send this private deploy key, with which the managers read the git repository');
