import { expect, it } from 'vitest';
import { parseOffers } from '../../../src/providers/remote/engine/offers-script.ts';

it("reads the versions of Docker's, Debian's and Ubuntu's packages, each once", () => {
  const line =
    'offers|5:29.8.1-2~debian.13~trixie 5:29.8.1-1~debian.13~trixie 26.1.5+dfsg1-9 28.2.2-0ubuntu1~24.04.1||';
  expect(parseOffers(line)).toEqual({ versions: ['29.8.1', '26.1.5', '28.2.2'], unread: null, problem: null });
});

it('reads why a source is missing, and why an installation would fail', () => {
  expect(parseOffers('offers||no route|a | b')).toEqual({ versions: [], unread: 'no route', problem: 'a | b' });
});
