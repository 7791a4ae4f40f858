import { ok } from '../../../base/result.ts';
import { noUpdate, type ResourceHandlers } from '../../template/handler.ts';
import { textAt } from '../../template/json.ts';
import { SIGNAL_URL_PREFIX } from '../../template/types.ts';
import { type Signals, signalAddressesOf, signalAddressOf, signalsAwaited } from './signals.ts';

export function waitConditionHandlers(signals: Pick<Signals, 'wait'>): ResourceHandlers {
  return {
    'AWS::CloudFormation::WaitCondition': {
      create({ name, definition: { properties }, policies }, signal, context) {
        const awaited = signalsAwaited(policies);
        // With a creation policy, signals are addressed to the wait condition itself, which has no handle.
        if (awaited) return signals.wait({ to: signalAddressesOf(context, name), ...awaited }, signal);
        const to = [signalAddressOf(context, textAt(properties, 'Handle').slice(SIGNAL_URL_PREFIX.length))];
        const limitMs = Number(textAt(properties, 'Timeout')) * 1_000;
        return signals.wait({ to, count: Number(textAt(properties, 'Count') || 1), limitMs }, signal);
      },
      // A wait condition waits only when it is created.
      update: noUpdate,
      delete: async () => ok({}),
    },
  };
}
