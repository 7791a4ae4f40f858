import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { FILE_SET_KEY } from '../../model/aws-controller.ts';
import { fileSetSchema, isIntact } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { AwsBucket } from '../../providers/aws-account.ts';
import { type FileDestination, type FileSetObject, objectDestination } from '../../spec-files/delivery/destination.ts';

/** `skep rm` leaves only this file in the project, because a controller does not trust a specs directory that has vanished. */
export const DELETION_MARKER = `${FILE_SET_PATHS.project}/.deleted`;

export class UnreadableFileSet extends CliError {
  readonly etag: string;
  constructor(etag: string) {
    super(
      `${FILE_SET_KEY} in the controller's bucket was edited, or written by a newer skep. If it was edited, delete that object: a running controller then restores its own copy.`,
    );
    this.etag = etag;
  }
}

/** The file set in a controller's bucket. It is downloaded again only if it has changed. */
export function fileSetObject(bucket: AwsBucket): FileSetObject {
  let cached: Awaited<ReturnType<FileSetObject['get']>> = null;
  return {
    name: "the controller's bucket",
    async get() {
      const known = cached;
      const object = await bucket.read(FILE_SET_KEY, known?.etag);
      if (object === 'unchanged') return known;
      if (object === null) return null;
      const set = parseJson(fileSetSchema, object.text);
      if (set === null || !isIntact(set)) throw new UnreadableFileSet(object.etag);
      cached = { set, etag: object.etag };
      return cached;
    },
    put: (set, etag) => bucket.write(FILE_SET_KEY, JSON.stringify(set), etag),
  };
}

export const bucketDestination = (bucket: AwsBucket, clock: Clock): FileDestination =>
  objectDestination(fileSetObject(bucket), clock);
