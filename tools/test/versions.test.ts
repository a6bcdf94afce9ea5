// All files agree on the version, and the documentation never identifies a release by a commit hash.
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { readTexts } from '../tidy.ts'

const texts = readTexts(fileURLToPath(new URL('../..', import.meta.url)))
const { version } = JSON.parse(texts.get('package.json') ?? '') as { readonly version: string }

/** Hexadecimal with a digit and a letter, and not a part of an id such as `c-1b0c7a9e`. */
const COMMIT_HASH = /(?<![\w-])(?=\d*[a-f])(?=[a-f]*\d)(?:[\da-f]{7,12}|[\da-f]{40})(?![\w-])/g

function matches(files: RegExp, pattern: RegExp): string[] {
  return [...texts]
    .filter(([file]) => files.test(file))
    .flatMap(([file, text]) => (text.match(pattern) ?? []).map(match => `${file}: ${match}`))
}

test.for<readonly [string, RegExp, RegExp]>([
  ['packages', /^(?!tests\/).*package\.json$/, /"(version|streambus|@streambus\/[\w-]+)": "\d[\d.]+/g],
  ['image tags and tarballs', /\.(md|ya?ml)$/, /streambus(:|-|-testkit-)\d+\.\d+\.\d+/g],
  ['API examples', /^docs\/API\.md$/, /"version": "[\d.]+/g],
  ['ApiVersions requests', /^packages\/[\w-]+\/src\//, /clientSoftwareVersion: '[\d.]+/g]
])('%s have the version of package.json', ([, files, pattern]) => {
  const found = matches(files, pattern)
  expect(found).not.toEqual([])
  expect(found.filter(match => !match.endsWith(version))).toEqual([])
})

test('every locked package has an integrity hash', () => {
  const { packages } = JSON.parse(fs.readFileSync(new URL('../../package-lock.json', import.meta.url), 'utf8'))
  const downloaded = Object.keys(packages).filter(name => name.includes('node_modules/') && !packages[name].link)
  expect(downloaded.filter(name => !packages[name].integrity?.startsWith('sha512-'))).toEqual([])
})

test('the newest release in the changelog is the version of package.json', () => {
  expect(/^## ([\d.]+)/m.exec(texts.get('CHANGELOG.md') ?? '')?.[1]).toBe(version)
})

// Contributors do need commits, to rebuild a fixture or to run an earlier release.
test('user documentation identifies a release by version, metadata.version or data format, not by commit', () => {
  expect(matches(/^(?!tests\/|CONTRIBUTING).*\.md$/, COMMIT_HASH)).toEqual([])
})

test('a commit hash is distinguished from ids, numbers and words', () => {
  const text = 'Since `58bd6e9` or 308bea03^, c-1b0c7a9e has defaced 1048576 bytes.'
  expect(text.match(COMMIT_HASH)).toEqual(['58bd6e9', '308bea03'])
})
