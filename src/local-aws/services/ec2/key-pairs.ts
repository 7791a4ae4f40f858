import { generateKeyPairSync } from 'node:crypto';
import type { Clock } from '../../../base/clock.ts';
import { ok } from '../../../base/result.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import { noUpdate, type ResourceHandlers } from '../../template/handler.ts';
import { textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { parametersIn } from '../ssm.ts';

const publicKeysIn = (store: Store, caller: AwsCaller) => store.collection<string>('key-pair', caller);

/** The line for `authorized_keys`, or null if no stack has created a key pair with this name. */
export const publicKeyOf = (store: Store, caller: AwsCaller, name: string): string | null =>
  publicKeysIn(store, caller).get(name);

/** As on AWS, the private key of a generated key pair is in Parameter Store. Every generated key is an Ed25519 key. */
export function keyPairHandlers(store: Store, clock: Clock): ResourceHandlers {
  const parameterOf = ({ returnValues }: StackResource): string =>
    `/ec2/keypair/${textAt(returnValues.attributes, 'KeyPairId')}`;
  return {
    'AWS::EC2::KeyPair': {
      async create(resource, signal, context) {
        const imported = textAt(resource.definition.properties, 'PublicKeyMaterial');
        const { publicKey, privateKey } = imported ? { publicKey: imported, privateKey: null } : generateKey();
        store.transaction(() => {
          publicKeysIn(store, context).put(resource.returnValues.ref, publicKey);
          if (privateKey === null) return;
          const parameter = { Type: 'SecureString', Value: privateKey, Version: 1, at: clock.now() };
          parametersIn(store, context).put(parameterOf(resource), parameter);
        });
        return noUpdate(resource, signal, context);
      },
      update: noUpdate,
      async delete(resource, _signal, context) {
        parametersIn(store, context).remove(parameterOf(resource));
        publicKeysIn(store, context).remove(resource.returnValues.ref);
        return ok({});
      },
    },
  };
}

/** Encodes a new key as PROTOCOL.key in OpenSSH's sources describes, because older clients read no other Ed25519 format. */
function generateKey(): { readonly publicKey: string; readonly privateKey: string } {
  const { d = '', x = '' } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
  const seed = Buffer.from(d, 'base64url');
  const point = Buffer.from(x, 'base64url');
  const publicPart = fields('ssh-ed25519', point);
  const checkIntegers = Buffer.alloc(8);
  const secret = Buffer.concat([checkIntegers, publicPart, fields(Buffer.concat([seed, point]), '')]);
  const padded = Buffer.concat([secret, Buffer.from([1, 2, 3, 4, 5, 6, 7]).subarray(0, -secret.length & 7)]);
  const file = [Buffer.from('openssh-key-v1\0'), fields('none', 'none', ''), uint32(1), fields(publicPart, padded)];
  const lines = Buffer.concat(file)
    .toString('base64')
    .replace(/.{70}(?=.)/g, '$&\n');
  return {
    publicKey: `ssh-ed25519 ${publicPart.toString('base64')}`,
    privateKey: `-----BEGIN OPENSSH PRIVATE KEY-----\n${lines}\n-----END OPENSSH PRIVATE KEY-----`,
  };
}

const fields = (...values: readonly (string | Buffer)[]): Buffer =>
  Buffer.concat(values.flatMap((value) => [uint32(value.length), Buffer.from(value)]));

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
