// A truncation that runs out of file descriptors at any step leaves the log either unchanged or closed.
import { DiskError } from '@streambus/base'
import { expect, test, vi } from 'vitest'
import type { Log } from '../src/index.ts'
import { append, newDisk, openLog, readAll } from './helpers.ts'

test.for<[string, number, (log: Log) => void]>([
  ['a truncation in an earlier segment', 7, log => log.truncateTo(7)],
  ['a truncation of all records', 0, log => log.truncateTo(0)],
  ['a restart above the log end', 30, log => log.restartAt(30)]
])('%s can be repeated after EMFILE at any step', ([, endOffset, truncate]) => {
  for (let step = 0; ; step++) {
    const disk = newDisk()
    const onTruncationFailed = vi.fn()
    const { log, fatal } = openLog(disk, { onTruncationFailed })
    for (let i = 0; i < 18; i++) append(log, { valueBytes: 300 }, { leaderEpoch: i, origin: 'client' })
    const before = readAll(log)
    const open = disk.open.bind(disk)
    let opens = 0
    const spy = vi.spyOn(disk, 'open').mockImplementation((path, options) => {
      if (opens++ >= step) throw new DiskError({ code: 'EMFILE', operation: 'open', path })
      return open(path, options)
    })
    try {
      truncate(log)
      return expect(step).toBeGreaterThan(0)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
    spy.mockRestore()
    const isClosed = onTruncationFailed.mock.calls.length > 0
    if (isClosed) {
      expect(() => append(log)).toThrow('closed')
      expect(() => readAll(log, 0)).toThrow('EMFILE')
      expect(() => truncate(log)).toThrow('EMFILE')
      expect(log.sizeBytes).toBeGreaterThanOrEqual(0)
    } else expect(readAll(log).equals(before)).toBe(true)
    const recovered = isClosed ? openLog(disk).log : log
    truncate(recovered)
    const after = readAll(recovered)
    expect([recovered.logEndOffset, recovered.lostRanges, fatal]).toEqual([endOffset, [], []])
    expect(after.equals(before.subarray(0, after.length))).toBe(true)
  }
})

test('a log that was offline at a clean shutdown recovers its unsaved leader epochs', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  log.assignEpoch(1)
  for (const leaderEpoch of [1, 4]) append(log, {}, { leaderEpoch, origin: 'client' })
  const { log: recovered } = openLog(disk, { cleanStart: true, recoveryPoint: 0 })
  expect([recovered.epochOf(0), recovered.epochOf(1)]).toEqual([1, 4])
})
