import { createHash } from 'node:crypto';
import querystring from 'node:querystring';
import { Hono } from 'hono';
import type { Clock } from '../../base/clock.ts';
import { toXml } from '../protocol/xml.ts';
import type { Store } from '../store.ts';

interface StoredObject {
  /** Base64. Empty if the content is in parts. */
  readonly body: string;
  /** Set if the content is in parts. */
  readonly parts?: { readonly size: number; readonly etag: string };
  readonly type: string;
  /** Unix time in milliseconds. */
  readonly at: number;
  /** The `x-amz-meta-*` headers. */
  readonly metadata?: Readonly<Record<string, string>>;
}

/** The subset of Amazon S3 that templates and archives need. Buckets exist implicitly. */
export interface Objects {
  readonly app: Hono;
  /** Reads the object at an S3 URL, such as a template URL. Returns null if it does not exist. */
  read(url: string): string | null;
  /** Replaces each `https://BUCKET.s3.REGION.amazonaws.com/KEY` in `text` whose object is stored here. */
  withUrlsAt(endpoint: string, text: string): string;
}

/** Large enough for a release of skep. */
const MAX_OBJECT_BYTES = 256 * 1_024 * 1_024;
/** Larger objects are stored in parts of this size, so that a range request reads only what it needs. */
const PART_BYTES = 1_024 * 1_024;

export function openObjects(store: Store, clock: Clock): Objects {
  // All accounts share one namespace of buckets.
  const everyone = { account: '', region: '' };
  const collection = store.collection<StoredObject>('object', everyone);
  const partsOf = (id: string) => store.collection<string>(`parts of ${id}`, everyone);
  const app = new Hono();
  const xml = (status: number, text: string): Response =>
    new Response(text, { status, headers: { 'content-type': 'application/xml' } });
  const errorResponse = (status: number, Code: string, Message: string): Response =>
    xml(status, `<Error>${toXml({ Code, Message }, 'member')}</Error>`);

  /** @param end exclusive */
  function bytesOf(id: string, { body, parts }: StoredObject, start = 0, end = parts?.size): Buffer {
    if (!parts) return Buffer.from(body, 'base64').subarray(start, end);
    const first = Math.floor(start / PART_BYTES);
    const last = Math.ceil((end ?? 0) / PART_BYTES);
    const read = (_: unknown, i: number) => Buffer.from(partsOf(id).get(String(first + i)) ?? '', 'base64');
    const offset = first * PART_BYTES;
    return Buffer.concat(Array.from({ length: last - first }, read)).subarray(start - offset, (end ?? 0) - offset);
  }
  function statOf(id: string, object: StoredObject): { readonly size: number; readonly etag: string } {
    return object.parts ?? { size: bytesOf(id, object).length, etag: etagOf(bytesOf(id, object)) };
  }

  function put(id: string, body: Buffer, headers: Readonly<Record<string, string>>): Response {
    if (body.length > MAX_OBJECT_BYTES)
      return errorResponse(400, 'EntityTooLarge', 'An object may have at most 256 MB here.');
    const existing = collection.get(id);
    const expected = headers['if-match'];
    if (expected !== undefined && !existing) return errorResponse(404, 'NoSuchKey', `${id} does not exist.`);
    if (existing && (headers['if-none-match'] === '*' || (expected && expected !== statOf(id, existing).etag)))
      return errorResponse(412, 'PreconditionFailed', 'At least one of the preconditions did not hold.');
    const etag = etagOf(body);
    const isLarge = body.length > PART_BYTES;
    store.transaction(() => {
      partsOf(id).clear();
      for (let at = 0; isLarge && at < body.length; at += PART_BYTES)
        partsOf(id).put(String(at / PART_BYTES), body.toString('base64', at, at + PART_BYTES));
      collection.put(id, {
        ...(isLarge ? { body: '', parts: { size: body.length, etag } } : { body: body.toString('base64') }),
        type: headers['content-type'] ?? 'binary/octet-stream',
        at: clock.now(),
        metadata: Object.fromEntries(Object.entries(headers).filter(([name]) => name.startsWith('x-amz-meta-'))),
      });
    });
    return new Response(null, { headers: { etag } });
  }

  function get(id: string, object: StoredObject, method: string, request: Readonly<Record<string, string>>): Response {
    const { size, etag } = statOf(id, object);
    if (request['if-none-match'] === etag) return new Response(null, { status: 304, headers: { etag } });
    const [, from, to] = /^bytes=(\d+)-(\d*)$/.exec(request.range ?? '') ?? [];
    const isRange = from !== undefined && Number(from) < size;
    const [start, end] = isRange ? [Number(from), Math.min(size, to ? Number(to) + 1 : size)] : [0, size];
    return new Response(method === 'HEAD' ? null : bytesOf(id, object, start, end), {
      status: isRange ? 206 : 200,
      headers: {
        ...object.metadata,
        ...(isRange && { 'content-range': `bytes ${start}-${end - 1}/${size}` }),
        'content-type': object.type,
        'content-length': String(end - start),
        etag,
        'last-modified': new Date(object.at).toUTCString(),
      },
    });
  }

  app.put('/:bucket', () => new Response());
  app.on('GET', ['/:bucket', '/:bucket/'], ({ req }) => {
    const { 'list-type': version, prefix = '', delimiter } = req.query();
    if (version !== '2' || delimiter)
      return errorResponse(501, 'NotImplemented', 'Only ListObjectsV2 without a delimiter is supported here.');
    const bucket = req.param('bucket') ?? '';
    const contents = collection.ids(`${bucket}/${prefix}`).flatMap((id) => {
      const object = collection.get(id);
      if (!object) return [];
      const { size: Size, etag: ETag } = statOf(id, object);
      const fields = { Key: id.slice(bucket.length + 1), Size, ETag, LastModified: new Date(object.at) };
      return toXml({ Contents: fields }, 'member');
    });
    const head = toXml({ Name: bucket, KeyCount: contents.length, IsTruncated: false }, 'member');
    return xml(200, `<ListBucketResult>${head}${contents.join('')}</ListBucketResult>`);
  });
  // `aws s3 cp` uses multipart uploads above 8 MB.
  app.post('/:bucket/:key{.+}', () =>
    errorResponse(501, 'NotImplemented', 'Multipart uploads are not supported here. Use: aws s3api put-object'),
  );
  app.on(['GET', 'PUT', 'DELETE'], '/:bucket/:key{.+}', async ({ req }) => {
    const { bucket, key } = req.param();
    const id = `${bucket}/${key}`;
    if (req.method === 'DELETE') {
      collection.remove(id);
      partsOf(id).clear();
      return new Response(null, { status: 204 });
    }
    if (req.method === 'PUT') {
      const rawBody = Buffer.from(await req.arrayBuffer());
      const isChunked = req.header('content-encoding')?.includes('aws-chunked');
      return put(id, isChunked ? decodeAwsChunked(rawBody) : rawBody, req.header());
    }
    const object = collection.get(id);
    if (!object) return errorResponse(404, 'NoSuchKey', `${key} does not exist in ${bucket}.`);
    return get(id, object, req.method, req.header());
  });

  return {
    app,
    withUrlsAt: (endpoint, text) =>
      text.replace(/https:\/\/([\w.-]+?)\.s3(?:\.[a-z0-9-]+)?\.amazonaws\.com\/([\w./+-]+)/g, (url, bucket, key) =>
        collection.get(`${bucket}/${key}`) ? `${endpoint}/${bucket}/${key}` : url,
      ),
    read(url) {
      const { protocol, hostname, pathname } = new URL(url);
      // Executables next to a local template file may be run, so an S3 object must never be mistaken for a local file.
      if (!protocol.startsWith('http')) return null;
      const [, bucket] = /^(.+)\.s3[.-]/.exec(hostname) ?? [];
      // Unlike decodeURIComponent, this tolerates a stray `%`.
      const path = querystring.unescape(pathname.slice(1));
      // `aws cloudformation deploy` builds URLs from the region's endpoint, where a secret path segment precedes the
      // bucket.
      const [, afterSecret = ''] = /^[^/]*\/(.*)/.exec(path) ?? [];
      for (const id of bucket ? [`${bucket}/${path}`] : [path, afterSecret]) {
        const object = collection.get(id);
        if (object) return bytesOf(id, object).toString();
      }
      return null;
    },
  };
}

const etagOf = (body: Buffer): string => `"${createHash('md5').update(body).digest('hex')}"`;

/**
 * Decodes an aws-chunked body. Each chunk has a hexadecimal length, an optional signature and the data. The last chunk
 * is empty.
 */
function decodeAwsChunked(rawBody: Buffer): Buffer {
  const chunks: Buffer[] = [];
  for (let offset = 0; ;) {
    const dataStart = rawBody.indexOf('\r\n', offset) + 2;
    const length = Number.parseInt(rawBody.toString('latin1', offset, dataStart), 16);
    if (dataStart < 2 || !(length > 0)) return Buffer.concat(chunks);
    chunks.push(rawBody.subarray(dataStart, dataStart + length));
    offset = dataStart + length + 2;
  }
}
