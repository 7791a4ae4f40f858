// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Dockerfiles
import { expect, it } from 'vitest';
import { imagesUsedBy } from '../../../../src/operations/deploy/build/dockerfile.ts';

const STAGES = 'FROM node AS base\nFROM shop-base AS app\nFROM nginx\nCOPY --from=App /a /a';

it.each<[string, readonly string[], string?]>([
  ['\uFEFFfrom --platform=$BUILDPLATFORM \\\r\n# a comment\r\n  shop-app:1 as web\r\n', ['shop-app:1']],
  ['# escape=`\nFROM `\n a', ['a']],
  ['FROM a\nCOPY --chown=1 --from=b / /\nRUN --mount=type=bind,from=c,target=/c echo --from=d', ['a', 'b', 'c']],
  ['ARG NAME=a TAG=1\nARG GIVEN=b\nARG UNSET\nFROM ${NAME}-$GIVEN:${UNSET:-2}${TAG:+x}', ['a-given:2x']],
  ['FROM a\nRUN python <<"EOF"\nfrom b import c\nEOF\nRUN echo "1 <<2"\nCOPY --from=d / /', ['a', 'd']],
  ['FROM a\nFROM b\nCOPY --from=0 / /', ['b', 'a']],
  ['FROM nginx AS nginx', []],
  [STAGES, ['nginx', 'shop-base']],
  [STAGES, ['node'], 'base'],
  ['', []],
])('the Dockerfile %j uses %j', (dockerfile, images, target) => {
  expect(imagesUsedBy(dockerfile, { GIVEN: 'given' }, target)).toEqual(images);
});
