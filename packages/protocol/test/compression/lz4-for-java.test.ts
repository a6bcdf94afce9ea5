import { expect, test } from 'vitest'
import { lz4Compress } from '../../src/compression/lz4.ts'
import { lz4ProblemForJava } from '../../src/compression/lz4-format.ts'
import { largeInput } from './inputs.ts'
import { end, header, stored, uint32 } from './lz4-frames.ts'

const INDEPENDENT = 0x60
const LINKED = 0x40
const plain = [header(INDEPENDENT, 0x40), stored('abc'), end]
const skippable = [Buffer.from('5a2a4d18', 'hex'), uint32(3), Buffer.from('xyz')]
const empty = [header(INDEPENDENT, 0x40), end]

// The expectations are the observed behavior of kafka-clients 4.3.1.
test.each([
  ['one frame', plain],
  [
    'its content size and checksums',
    [header(0x7c, 0x40, '0300000000000000'), stored('abc'), uint32(1), end, uint32(2)]
  ],
  ['an empty frame behind it', [...plain, ...empty]],
  ['a skippable frame behind it', [...plain, ...skippable]],
  ['what we write', [lz4Compress(largeInput(200_000))]],
  ['damage, which others find', [Buffer.from('04224d18', 'hex')]],
  ['a frame that is cut off', [header(INDEPENDENT, 0x40), uint32(900), Buffer.from('abc')]],
  ['no bytes', []]
])('Java reads %s', (_name, parts) => {
  expect(lz4ProblemForJava(Buffer.concat(parts))).toBeNull()
})

test.each([
  ['linked blocks', [header(LINKED, 0x40), stored('abc'), end], /blocks .* are linked/],
  ['a second frame with data', [...plain, ...plain], /first of several LZ4 frames/],
  ['a third one behind empty ones', [...plain, ...empty, ...skippable, ...plain], /first of several LZ4 frames/],
  ['data behind an empty frame', [...empty, ...plain], /first of several LZ4 frames/],
  ['a skippable frame in front', [...skippable, ...plain], /skippable frame/]
])('Java does not read %s', (_name, parts, reason) => {
  expect(lz4ProblemForJava(Buffer.concat(parts))).toMatch(reason)
})
