import { specHashOf } from '../../model/desired.ts';
import { specIn } from '../../spec-files/delivery/cluster-files.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import { pushFiles } from '../../spec-files/delivery/push.ts';
import type { InitRun } from './steps.ts';

/** Compares this directory with the files of an installed controller, which a colleague may have changed. */

/** Rejects, before any server is changed, if the push at the end of the run would be refused. Sends nothing. */
export async function assertMayPush({ facts, plan, paths, context }: InitRun): Promise<void> {
  const { name, located, fileSet } = facts;
  if (!plan.isPushing || !located || !fileSet) return;
  const checksPassed = new Error('the push has passed its checks');
  const stop = () => Promise.reject(checksPassed);
  const destination = { name, read: async () => fileSet, publish: stop };
  const request = {
    cluster: name,
    located,
    settings: {},
    force: false,
    by: '',
    needed: ['hosts', 'managers', 'workers'],
    extra: stop,
  };
  await pushFiles(destination, request, paths, context).catch((error: unknown) => {
    if (error !== checksPassed) throw error;
  });
}

/** Whether the controller has another spec than this directory, and gets this one neither from the run nor from git. */
export function keepsOtherSpec({ facts: { name, located, files }, plan, paths }: InitRun): boolean {
  if (plan.isPushing || !files || gitSourceIn(files)) return false;
  const local = located?.document.spec;
  const installed = specIn(files, name, paths.specs)?.document.spec;
  return Boolean(local && installed && specHashOf(local) !== specHashOf(installed));
}
