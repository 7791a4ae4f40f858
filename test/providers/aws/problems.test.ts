import { ConditionalCheckFailedException, InternalServerError, ThrottlingException } from '@aws-sdk/client-dynamodb';
import { describe, expect, it } from 'vitest';
import { callAws, toProblem } from '../../../src/providers/aws/problems.ts';

const $metadata = {};
const named = (name: string) => Object.assign(new Error('as AWS says'), { name });

describe('AWS error handling', () => {
  it.each([
    [new ConditionalCheckFailedException({ message: 'no', $metadata }), 'conflict'],
    [new ThrottlingException({ message: 'slow', $metadata }), 'throttled'],
    [named('ProvisionedThroughputExceededException'), 'throttled'],
    [named('RequestLimitExceeded'), 'throttled'],
    [named('UnprocessedKeys'), 'throttled'],
    [named('LimitExceededException'), 'no-capacity'],
    [named('AlreadyExistsException'), 'conflict'],
    [named('InvalidChangeSetStatusException'), 'conflict'],
    [named('ScalingActivityInProgressFault'), 'conflict'],
    [named('ChangeSetNotFoundException'), 'gone'],
    [named('LimitExceededFault'), 'no-capacity'],
    [named('InsufficientCapabilitiesException'), 'refused'],
    [named('ResourceNotFoundException'), 'refused'],
    [named('AccessDeniedException'), 'refused'],
    [named('ValidationException'), 'refused'],
    [named('NoSuchBucket'), 'refused'],
    [named('PermanentRedirect'), 'refused'],
    [named('AuthorizationHeaderMalformed'), 'refused'],
    [named('IllegalLocationConstraintException'), 'refused'],
    [named('SlowDown'), 'throttled'],
    [named('ExpiredTokenException'), 'unreachable'],
    [named('CredentialsProviderError'), 'unreachable'],
    [new InternalServerError({ message: 'oh', $metadata }), 'unreachable'],
    [Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }), 'unreachable'],
  ])('%s', (error, kind) => {
    expect(toProblem(error, 'the item').kind).toBe(kind);
  });

  it('does not treat a programming error as an AWS response', () => {
    expect(() => toProblem(new TypeError('x is not a function'), 'the item')).toThrow('not a function');
    expect(() => toProblem('thrown text', 'the item')).toThrow();
  });

  it('reports the AWS message on one line', () => {
    const problem = toProblem(Object.assign(new Error(`two\nlines ${'x'.repeat(999)}`), { name: 'Odd' }), 'the item');
    expect(problem).toMatchObject({ detail: expect.stringMatching(/^Odd: two lines x{200,300}$/) });
  });

  it('rejects when the signal is aborted, whichever error the SDK throws', async () => {
    const stop = new AbortController();
    const answered = callAws('the item', stop.signal, async () => {
      stop.abort(new Error('shutdown'));
      throw named('AbortError');
    });
    await expect(answered).rejects.toThrow('shutdown');
  });
});
