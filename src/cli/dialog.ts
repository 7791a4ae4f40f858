import { confirm } from '../base/confirm.ts';
import { isIntentPending } from '../controller/store/inbox.ts';
import type { Paths } from '../model/paths.ts';
import type { DialogDeps } from '../operations/dialog.ts';
import { print, printStderr } from './command.ts';
import { confirmSteps } from './confirm-steps.ts';
import type { CliContext } from './context.ts';
import { queueIntent } from './intents/submit-intent.ts';
import { withInbox } from './intents/with-inbox.ts';
import { warnIfNoController } from './wait/wait-for.ts';

/** Connects an operation to this command's terminal, and to the inbox of the controller of `paths`. */
export const dialogOf = (paths: Paths, context: CliContext): CliContext & DialogDeps => ({
  ...context,
  print: (lines) => print(context, lines),
  printStderr: (lines) => printStderr(context, lines),
  confirm: (question, word) => confirm(context, question, word),
  confirmSteps: (request) => confirmSteps(request, context),
  queueIntent: (name, request) => queueIntent(name, request, paths, context),
  isIntentQueued: (name, id) =>
    withInbox(name, paths, context, (directory, disk) => isIntentPending(directory, id, disk)),
  warnIfNoController: () => warnIfNoController(paths.status, context),
});
