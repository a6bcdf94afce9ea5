import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { readClockCheckpoint, writeClockCheckpoint } from '../../src/replica/retention-clock-file.ts'

function newDisk(): MemoryDisk {
  const disk = new MemoryDisk()
  for (const path of ['/a', '/b']) disk.makeDirectory(path)
  disk.syncDirectory('/')
  return disk
}

function read(text: string) {
  const disk = newDisk()
  disk.open('/a/retention-clock-checkpoint', { create: true }).write([Buffer.from(text)], 0)
  return readClockCheckpoint(disk, ['/a'])
}

const checkpointAt = (trustedMs: number, runningMs: number, ...offsets: [number, number][]) => {
  return { trustedMs, runningMs, minimumOffsets: offsets.map(([sinceMs, offsetMs]) => ({ sinceMs, offsetMs })) }
}

test('the latest of all directories survives a power loss; none is null', () => {
  const disk = newDisk()
  const [earlier, later] = [checkpointAt(1e12, 5, [0, -3]), checkpointAt(1e12 + 1, 6, [0, -3], [2, 1e12])]
  expect(readClockCheckpoint(disk, ['/a', '/b'])).toBe(null)
  writeClockCheckpoint(disk, '/a', later)
  writeClockCheckpoint(disk, '/b', earlier)
  disk.crash()
  expect([readClockCheckpoint(disk, ['/b', '/a']), readClockCheckpoint(disk, ['/b'])]).toEqual([later, earlier])
})

test('both versions of the file are read', () => {
  expect(read('0\n12\n')).toEqual(checkpointAt(12, 0, [0, 12]))
  expect(read('1\n12\n5\n0 7\n3 90\n')).toEqual(checkpointAt(12, 5, [0, 7], [3, 90]))
})

test.each(['', '0\n', '0\n-5\n', '0\n12', '1\n12\n', '1\n12\n5\n', '0\n1e9\n', '0\n9999999999999999\n'])(
  'a corrupt file counts as none: %j',
  text => expect(read(text)).toBe(null)
)
