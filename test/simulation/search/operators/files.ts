import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import type { SimulatedSpecs } from '../../../../src/simulation/simulated-specs.ts';

type FileAct = Extract<
  ScenarioEvent,
  {
    kind:
      | 'write-slowly'
      | 'delete-file'
      | 'rename'
      | 'break'
      | 'duplicate'
      | 'undo'
      | 'directory'
      | 'checkout-old'
      | 'checkout-branch'
      | 'wipe';
  }
>;

/** Acts of people on the files. */
export function performOnFiles(documents: SimulatedSpecs, name: string, act: FileAct): EventOutcome {
  const path = `${name}.yaml`;
  const before = documents.text(path);
  const putBack = async (): Promise<void> => documents.set(path, before);
  switch (act.kind) {
    case 'write-slowly':
      documents.writeInPlace(path, act.text.slice(0, act.text.length / 2));
      return { what: `${path} is half written`, undo: async () => documents.set(path, act.text), afterMs: act.ms };
    case 'delete-file':
      documents.set(path, null);
      return { what: `${path} is removed`, undo: putBack, afterMs: act.undoMs };
    case 'rename':
      if (before !== null) documents.set(path, before.replace(`"name":"${name}"`, `"name":"${name}-x"`));
      return { what: `the cluster spec in ${path} gets another name`, undo: putBack, afterMs: act.undoMs };
    case 'break':
      if (before !== null) documents.set(path, before.slice(0, -3));
      return { what: `${path} is broken`, undo: putBack, afterMs: act.undoMs };
    case 'duplicate':
      if (before !== null) documents.set('copy.yaml', before);
      return { what: `${path} is copied`, undo: async () => documents.set('copy.yaml', null), afterMs: act.undoMs };
    case 'undo':
      documents.undo();
      return { what: 'the last change of the files is taken back' };
    case 'directory': {
      const undo = async (): Promise<void> => documents.directory.restore();
      const isInside = act.inside === true;
      if (act.how === 'vanishes') documents.directory.vanish();
      else if (act.how === 'denied') documents.directory.deny();
      else if (act.how === 'unmounted') documents.directory.unmount(isInside);
      else documents.directory.empty(isInside);
      return {
        what: `the ${isInside ? "documents'" : 'specs'} directory ${act.how === 'vanishes' ? 'vanishes' : `is ${act.how}`}`,
        undo,
        afterMs: act.ms,
      };
    }
    case 'checkout-old':
      documents.checkOut(1);
      return { what: 'an older commit is checked out', undo: async () => documents.checkOut(null), afterMs: act.ms };
    case 'checkout-branch':
      documents.checkOutWithout(path);
      return {
        what: `a branch without ${path} is checked out`,
        undo: async () => documents.checkOut(null),
        afterMs: act.ms,
      };
    case 'wipe':
      documents.wipe(path);
      return { what: `${path} is emptied`, undo: async () => documents.directory.restore(), afterMs: act.ms };
  }
}
