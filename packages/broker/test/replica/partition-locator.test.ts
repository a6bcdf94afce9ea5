import { LogDirectory } from '@streambus/storage-log'
import { MemoryDisk } from '@streambus/testkit'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { TopicImage } from '../../src/metadata/image.ts'
import { writeTopicId } from '../../src/replica/partition-files.ts'
import { PartitionLocator, PartitionMissing } from '../../src/replica/partition-locator.ts'

const ID = 'AAAAAAAAAAAAAAAAAAAAAA'
const OLDER = 'BBBBBBBBBBBBBBBBBBBBBB'
const TOPIC: TopicImage = { name: 't', id: ID, partitions: [], configs: new Map() }

/** Directories /a, /b and /c with ids a, b and c, some of which hold a partition t-0 of some topic. */
function setUp(
  holding: Readonly<Record<string, string | null>>,
  options: { lost?: string[]; present?: string[] } = {}
) {
  const disk = new MemoryDisk()
  const directories = (options.present ?? ['a', 'b', 'c']).map(name => LogDirectory.open(disk, `/${name}`))
  for (const [name, id] of Object.entries(holding)) {
    disk.makeDirectory(`/${name}/t-0`)
    if (id !== null) writeTopicId(disk, `/${name}/t-0`, id)
  }
  const strays: string[] = []
  const homes = new PartitionLocator({
    disk,
    directories,
    idOf: ({ path }) => path.slice(1),
    lostIds: new Set(options.lost),
    onStray: path => strays.push(path)
  })
  const find = (id: string | undefined, isNew = false) => homes.find(TOPIC, 0, id, isNew)?.directory.path ?? null
  return { disk, strays, find }
}

test('the directory that the metadata assigns is used, and a second copy is quarantined', () => {
  const { find, strays, disk } = setUp({ a: ID, b: ID, c: null })
  expect(find('b')).toBe('/b')
  expect(strays).toEqual([`/a/t-0.${ID}-stray`, `/c/t-0.${ID}-stray`])
  expect(disk.exists('/a/t-0')).toBe(false)
  expect(find('b')).toBe('/b')
})

test('a partition of a missing log directory is not recreated, even if another directory has a copy', () => {
  for (const copies of [{}, { a: ID }]) {
    const { find, strays } = setUp(copies, { present: ['a', 'c'] })
    expect(() => find('b')).toThrow(PartitionMissing)
    expect(() => find('b')).toThrow(
      't-0 is in the log directory with id b, log.dirs has /a (a), /c (c): mount it again or add it to log.dirs, and restart; if it is permanently lost, set log.dirs.lost=b'
    )
    expect(strays).toEqual([])
  }
})

test('after an accepted loss, the partition is recreated or uses the remaining copy', () => {
  expect(setUp({}, { present: ['a'], lost: ['b'] }).find('b')).toBeNull()
  expect(setUp({ a: ID }, { present: ['a'], lost: ['b'] }).find('b')).toBe('/a')
  expect(() => setUp({}, { present: ['a'], lost: ['c'] }).find('b')).toThrow(PartitionMissing)
  // A directory that was declared lost and is present again is used.
  expect(setUp({ b: ID }, { lost: ['b'] }).find('b')).toBe('/b')
})

test('a manually moved partition is found if its assigned log directory is present', () => {
  expect(setUp({ a: ID }).find('b')).toBe('/a')
})

test('after a crash before its first file, a partition is created in its assigned directory', () => {
  expect(setUp({}).find('b')).toBe('/b')
  expect(setUp({}).find('')).toBeNull()
})

test('a partition without a recorded directory is used where it is, and never recreated', () => {
  expect(setUp({ c: ID }).find(undefined)).toBe('/c')
  expect(() => setUp({}).find(undefined)).toThrow('no log directory holds t-0')
})

test('two copies of which the metadata names neither are left alone', () => {
  for (const known of [undefined, '', 'c']) {
    const { find, strays } = setUp({ a: ID, b: ID })
    expect(() => find(known)).toThrow('/a and /b both contain t-0')
    expect(strays).toEqual([])
  }
})

test('of two copies of a replica that is being added, one is used and the other is quarantined', () => {
  const { find, strays } = setUp({ a: ID, b: ID })
  expect(find('', true)).toBe('/a')
  expect(strays).toEqual([`/b/t-0.${ID}-stray`])
})

test('an older topic of the same name is quarantined, not served', () => {
  const { find, strays } = setUp({ a: OLDER, b: OLDER })
  expect(find('b')).toBe('/b')
  expect(strays).toEqual([`/a/t-0.${OLDER}-stray`, `/b/t-0.${OLDER}-stray`])
})

test('a partition that has a copy is never located elsewhere or recreated empty', async () => {
  const place = fc.constantFrom<string[]>('a', 'b', 'c')
  const picture = fc.record({
    present: fc.uniqueArray(place, { minLength: 1 }),
    copies: fc.uniqueArray(place),
    named: fc.option(fc.constantFrom<string[]>('a', 'b', 'c', ''), { nil: undefined }),
    lost: fc.uniqueArray(place)
  })
  await fc.assert(
    fc.property(picture, ({ present, copies, named, lost }) => {
      const held = copies.filter(name => present.includes(name))
      const { find } = setUp(Object.fromEntries(held.map(name => [name, ID])), { present, lost })
      let found: string | null
      try {
        found = find(named)
      } catch (error) {
        expect(error).toBeInstanceOf(PartitionMissing)
        expect(named !== undefined && held.includes(named)).toBe(false)
        return
      }
      if (held.length > 0) expect(held.map(name => `/${name}`)).toContain(found)
      if (named !== undefined && held.includes(named)) expect(found).toBe(`/${named}`)
      const mayBegin = named === '' || (named !== undefined && (present.includes(named) || lost.includes(named)))
      if (held.length === 0) expect(mayBegin).toBe(true)
    })
  )
})
