import { deflateRawSync } from 'node:zlib'
import { readWhole, replaceWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { BALLAST_BYTES, Ballast } from '../../src/index.ts'

test('allocates and deletes 1 MiB, and tolerates a full disk', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/data')
  const ballast = new Ballast(disk, '/data')
  expect(ballast.allocate()).toBe(true)
  expect(disk.open('/data/.ballast').sizeBytes()).toBe(1024 * 1024)
  expect(deflateRawSync(readWhole(disk, '/data/.ballast')).length).toBeGreaterThan(1024 * 1024)
  ballast.drop()
  ballast.drop()
  expect(disk.exists('/data/.ballast')).toBe(false)
  disk.failNext('write', { code: 'ENOSPC', path: '.ballast' })
  expect(ballast.allocate()).toBe(false)
  expect(disk.exists('/data/.ballast')).toBe(false)
  disk.failNext('write', { code: 'EIO', path: '.ballast' })
  expect(() => ballast.allocate()).toThrow(/EIO/)
})

test('is released once and durably for an essential write, after which the listener is called first', () => {
  const disk = new MemoryDisk({ capacityBytes: 2 * BALLAST_BYTES })
  disk.makeDirectory('/data')
  disk.syncDirectory('/')
  const ballast = new Ballast(disk, '/data')
  const events: string[] = []
  ballast.onReleased(() => events.push('given'))
  ballast.allocate()
  disk.syncDirectory('/data')
  const file = disk.open('/data/full', { create: true })
  file.write([Buffer.alloc(BALLAST_BYTES)], 0)
  const write = (name: string) => (): void => {
    events.push(name)
    disk.open(`/data/${name}`, { create: true }).write([Buffer.alloc(BALLAST_BYTES / 2 + 1)], 0)
  }
  ballast.withReserve(write('a'))
  expect([events, ballast.isAllocated]).toEqual([['a', 'given', 'a'], false])
  expect(() => ballast.withReserve(write('b'))).toThrow(/ENOSPC/)
  expect([events.slice(3), ballast.release()]).toEqual([['b'], false])
  disk.crash()
  expect(new Ballast(disk, '/data').isThere).toBe(false)
})

test('is not released for errors other than a full disk', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/data')
  const ballast = new Ballast(disk, '/data')
  ballast.allocate()
  for (const [operation, code] of [
    ['sync', 'ENOSPC'],
    ['write', 'EIO'],
    ['open', 'EMFILE']
  ] as const) {
    disk.failNext(operation, { code, path: 'x' })
    expect(() => ballast.withReserve(() => replaceWhole(disk, '/data/x', Buffer.from('x')))).toThrow(code)
  }
  expect([ballast.isAllocated, new Ballast(disk, '/data').isThere]).toEqual([true, true])
})

test('is recreated after an external deletion', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/data')
  const ballast = new Ballast(disk, '/data')
  ballast.allocate()
  disk.unlink('/data/.ballast')
  expect([ballast.allocate(), disk.exists('/data/.ballast')]).toEqual([true, true])
})
