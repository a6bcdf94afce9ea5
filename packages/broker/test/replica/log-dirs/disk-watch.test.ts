import { DiskError } from '@streambus/base'
import { BALLAST_BYTES, LogDirectory } from '@streambus/storage-log'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { DiskWatch, type DiskWatchReporter } from '../../../src/replica/log-dirs/disk-watch.ts'
import { strictTasks } from '../../strict-tasks.ts'

const GIB = 2 ** 30
const LIMITS = { warnMs: 5_000, refuseMs: 30_000, exitMs: 60_000, warnBytes: 5 * GIB, refuseBytes: GIB }

/** A disk whose free space a test sets. */
class SizedDisk extends MemoryDisk {
  total = 100 * GIB
  free = 100 * GIB
  problem: Error | null = null
  /** Each log directory on a filesystem of its own. */
  isSplit = false

  override space(directory: string) {
    if (this.problem !== null) throw this.problem
    return { device: this.isSplit ? directory : 'd', totalBytes: this.total, availableBytes: this.free, inodes: null }
  }
}

/** A process that can be stopped: its timers run late, and time has passed. */
class StoppableClock extends ManualClock {
  #frozenMs = 0

  freeze(forMs: number): void {
    this.#frozenMs += forMs
  }

  override monotonicMs(): number {
    return super.monotonicMs() + this.#frozenMs
  }
}

function setup(limits: Partial<typeof LIMITS> = {}, isSplit = false) {
  const clock = new StoppableClock()
  const disk = new SizedDisk()
  disk.isSplit = isSplit
  const directories = [LogDirectory.open(disk, '/a'), LogDirectory.open(disk, '/b')] as const
  const events: string[] = []
  const stuck: DiskError[] = []
  /** When the running fsync of each directory began. */
  const began = new Map<LogDirectory, number>()
  const reporter: DiskWatchReporter = {
    syncRunning() {},
    stalled: path => events.push(`${path} stalled`),
    stallRejection: (path, reason) => events.push(`${path} ${reason === null ? 'unstuck' : 'stuck'}`),
    stallEnded: path => events.push(`${path} ended`),
    spaceLow: (path, warning) => events.push(`${path} ${warning === null ? 'roomy' : 'low'}`),
    spaceRejection: (path, reason) => events.push(`${path} ${reason === null ? 'back' : 'full'}`),
    fullRejection: (path, reason) => events.push(`${path} ${reason === null ? 'kept' : 'given'}`),
    writesFailing: (path, failing) => events.push(`${path} writes ${failing === null ? 'work' : 'fail'}`)
  }
  const watch = new DiskWatch({
    tasks: strictTasks(clock),
    clock,
    disk,
    directories,
    syncRunningMs: (directory, nowMs) => nowMs - (began.get(directory) ?? nowMs),
    limits: () => ({ ...LIMITS, ...limits }),
    reporter,
    retained: { exist: () => false, isErasing: () => false, evict: () => [] },
    losses: { findFailure: () => null },
    onStuck: error => stuck.push(error)
  })
  watch.start()
  const [a, b] = directories
  return { clock, disk, watch, events, stuck, began, a, b, stateA: watch.stateOf(a), stateB: watch.stateOf(b) }
}

describe('a stalled fsync', () => {
  test('is reported once, then rejects producers of its directory alone, and is forgotten when it ends', () => {
    const { clock, events, began, a, stateA, stateB, stuck } = setup()
    began.set(a, clock.monotonicMs())
    clock.advance(5_000)
    expect([events, stateA.isStalled]).toEqual([[], false])
    clock.advance(25_000)
    expect([events, stateA.isStalled, stateA.rejection]).toEqual([['/a stalled'], true, null])
    expect(stateA.warning).toContain('/a: an fsync has been pending for 30 s')
    clock.advance(1_000)
    expect(stateA.rejection).toMatch(/^\/a: .* for 31 s, longer than log\.dir\.stall\.refuse\.ms \(30000\)/)
    expect([stateB.rejection, stateB.isStalled]).toEqual([null, false])
    clock.advance(20_000)
    began.delete(a)
    clock.advance(1_000)
    expect(events).toEqual(['/a stalled', '/a stuck', '/a unstuck', '/a ended'])
    expect([stateA.rejection, stateA.warning, stateA.isStalled]).toEqual([null, null, false])
    clock.advance(120_000)
    expect([events.length, stuck]).toEqual([4, []])
  })

  test('exits the process after a minute, once, naming the directory and the setting', () => {
    const { clock, began, b, stuck } = setup()
    began.set(b, clock.monotonicMs())
    clock.advance(60_000)
    expect(stuck).toEqual([])
    clock.advance(60_000)
    expect(stuck.map(({ code, path }) => [code, path])).toEqual([['ETIMEDOUT', '/b']])
    expect(stuck[0]?.message).toBe(
      '/b: an fsync has been pending for 61 s, longer than log.dir.stall.exit.ms (60000): the disk is unresponsive'
    )
    expect(clock.timerCount).toBe(0)
  })

  test('triggers no action whose limit is 0', () => {
    const { clock, began, a, events, stuck } = setup({ warnMs: 0, refuseMs: 0, exitMs: 0 })
    began.set(a, clock.monotonicMs())
    clock.advance(1_000_000)
    expect([events, stuck]).toEqual([[], []])
  })

  test('does not count a process pause, during which it may have completed', () => {
    const { clock, began, a, events, stuck } = setup()
    began.set(a, clock.monotonicMs())
    clock.advance(3_000)
    clock.freeze(600_000)
    clock.advance(1_000)
    expect([stuck, events]).toEqual([[], []])
    clock.advance(1_000)
    expect(events).toEqual([])
    clock.advance(57_000)
    expect([events, stuck.length]).toEqual([['/a stalled', '/a stuck'], 1])
  })
})

describe('free space', () => {
  test('is reported when it is low, and rejects producers before it is gone', () => {
    const { clock, disk, events, stateA } = setup()
    disk.free = 5 * GIB - 1
    clock.advance(1_000)
    expect([events, stateA.rejection, stateA.isStalled]).toEqual([['/a low', '/b low'], null, false])
    expect(stateA.warning).toContain('log.dir.free.warn.bytes')
    disk.free = GIB - 1
    clock.advance(10_000)
    expect(events.slice(2)).toEqual(['/a full', '/b full'])
    expect(stateA.rejection).toMatch(/^\/a: 1073741823 of \d+ bytes are free, fewer than log\.dir\.free\.refuse\.bytes/)
  })

  test('accepts producers again when a little more than the limit is free', () => {
    const { clock, disk, events, stateA } = setup()
    const at = (availableBytes: number): string[] => {
      events.length = 0
      disk.free = availableBytes
      clock.advance(1_000)
      return events.filter(event => event.startsWith('/a'))
    }
    expect(at(GIB - 1)).toEqual(['/a low', '/a full'])
    expect(at(GIB)).toEqual([])
    expect(stateA.rejection).not.toBe(null)
    expect(at(1.1 * GIB + 1)).toEqual(['/a back'])
    expect([stateA.rejection, at(GIB + 1)]).toEqual([null, []])
    expect(at(100 * GIB)).toEqual(['/a roomy'])
    expect(stateA.warning).toBe(null)
  })

  test('has limits of 15 % and 5 % on a small disk', () => {
    const { clock, disk, events } = setup()
    disk.total = 1_000_000
    for (const availableBytes of [150_000, 149_999, 50_000, 49_999]) {
      disk.free = availableBytes
      clock.advance(1_000)
      events.push(String(availableBytes))
    }
    expect(events.filter(event => !event.startsWith('/b'))).toEqual([
      '150000',
      '/a low',
      '149999',
      '50000',
      '/a full',
      '49999'
    ])
  })

  test('is checked more often as it shrinks', () => {
    const { clock, disk, events } = setup()
    disk.total = disk.free = 320_000_000
    clock.advance(1_000)
    events.length = 0
    // At 1 GB/s, the disk could fill up within 304 ms.
    disk.free = 40_000_000
    clock.advance(304)
    expect(events).toEqual(['/a low', '/b low'])
    disk.free = 10_000_000
    clock.advance(50)
    expect(events.slice(2)).toEqual(['/a full', '/b full'])
    disk.free = 320_000_000
    clock.advance(50)
    expect(events.length).toBe(8)
  })

  test('is reported when writes fail without a limit, until they have succeeded for a while and there is space', () => {
    const { clock, disk, events, stateA } = setup({ warnBytes: 0, refuseBytes: 0 })
    disk.free = 0
    clock.advance(5_000)
    expect(events).toEqual([])
    stateA.writeFailed()
    clock.advance(1_000)
    expect([events, stateA.rejection]).toEqual([['/a writes fail'], null])
    expect(stateA.failing).toContain('/a: writes fail for lack of disk space')
    clock.advance(60_000)
    // A disk quota fails writes although the file system reports free space.
    disk.free = GIB
    for (let i = 0; i < 4; i++) {
      stateA.writeFailed()
      clock.advance(5_000)
    }
    expect(events).toEqual(['/a writes fail'])
    clock.advance(10_000)
    expect(events).toEqual(['/a writes fail', '/a writes work'])
    expect(stateA.failing).toBeNull()
    stateA.writeFailed()
    clock.advance(1_000)
    disk.problem = new DiskError({ code: 'EIO', operation: 'statfs', path: '/a' })
    clock.advance(10_000)
    expect(events.slice(2)).toEqual(['/a writes fail', '/a writes work'])
  })

  test('is ignored when the setting is 0, and a failed statfs changes nothing', () => {
    const off = setup({ warnBytes: 0, refuseBytes: 0 })
    off.disk.free = 0
    off.clock.advance(5_000)
    expect(off.events).toEqual([])
    const { clock, disk, events, stateA } = setup()
    disk.free = 0
    clock.advance(1_000)
    disk.problem = new DiskError({ code: 'EIO', operation: 'statfs', path: '/a' })
    disk.free = 100 * GIB
    clock.advance(1_000)
    expect([events.length, stateA.rejection === null]).toEqual([4, false])
  })

  test('is checked at startup, and not while the disk is stalled', () => {
    const { clock, disk, watch, began, a, b, events } = setup()
    watch.stop()
    disk.free = 0
    watch.start()
    expect(watch.stateOf(a).rejection).not.toBe(null)
    began.set(a, clock.monotonicMs())
    began.set(b, clock.monotonicMs())
    clock.advance(6_000)
    events.length = 0
    disk.free = 100 * GIB
    clock.advance(6_000)
    expect(events).toEqual([])
  })
})

describe('the ballast', () => {
  function full(isSplit = false) {
    const opened = setup({ warnBytes: 0, refuseBytes: 0 }, isSplit)
    opened.watch.reserveBallast()
    opened.disk.free = 0
    return { ...opened, has: (path: string) => opened.disk.exists(`${path}/.ballast`) }
  }

  test('is not allocated during startup or after shutdown', () => {
    const { clock, disk, watch, a, stateA, events } = setup()
    clock.advance(10_000)
    expect([disk.exists('/a/.ballast'), stateA.rejection, stateA.releaseBallast()]).toEqual([false, null, false])
    watch.reserveBallast()
    expect([disk.exists('/a/.ballast'), disk.exists('/b/.ballast')]).toEqual([true, true])
    watch.stop()
    expect([a.ballast.release(), events]).toEqual([true, []])
  })

  test('rejects producers from its release until twice its size is free', () => {
    const { clock, disk, events, stateA, has } = full(true)
    expect([stateA.releaseBallast(), has('/a'), events]).toEqual([true, false, ['/a given']])
    expect(stateA.rejection).toMatch(/^\/a: the disk is full, .* free 2097152 bytes, delete records/)
    expect([stateA.isFull, stateA.isStalled, stateA.releaseBallast()]).toEqual([true, false, false])
    disk.free = 2 * BALLAST_BYTES - 1
    clock.advance(60_000)
    expect([stateA.isFull, has('/a')]).toEqual([true, false])
    disk.free++
    clock.advance(1_000)
    expect([stateA.rejection, has('/a'), events]).toEqual([null, true, ['/a given', '/a kept']])
  })

  test('counts for all directories of a filesystem, and for no other', () => {
    const split = full(true)
    split.stateA.releaseBallast()
    expect([split.stateA.isFull, split.stateB.rejection, split.watch.diskFullReason('/b/x')]).toEqual([
      true,
      null,
      null
    ])
    expect(split.watch.diskFullReason('/a/x')).toContain('/a: the disk is full')
    split.stateB.releaseBallast()
    expect(split.watch.diskFullReason('/elsewhere')).toContain('/a: the disk is full')
    const { clock, disk, stateA, stateB, events, watch } = full()
    expect(watch.diskFullReason('/a/x')).toBe(null)
    stateA.releaseBallast()
    expect([stateB.isFull, events]).toEqual([true, ['/a given', '/b given']])
    disk.free = 2 * BALLAST_BYTES
    clock.advance(1_000)
    expect([stateA.isFull, stateB.isFull]).toEqual([false, false])
  })

  test('rejects producers from startup if it cannot be allocated', () => {
    const { disk, watch, stateA, stateB, events } = setup({ warnBytes: 0, refuseBytes: 0 })
    disk.free = 2 * BALLAST_BYTES - 1
    watch.reserveBallast()
    expect([stateA.isFull, stateB.isFull, events]).toEqual([true, true, ['/a given', '/b given']])
  })

  test('is retried every five seconds after a quota or disk error, but not while the disk is stalled', () => {
    const { clock, disk, stateA, began, a, has } = full(true)
    stateA.releaseBallast()
    disk.free = 100 * GIB
    for (const code of ['EDQUOT', 'EIO']) {
      disk.failNext('write', { code, path: '/a/.ballast' })
      clock.advance(5_000)
      expect([code, stateA.isFull, has('/a')]).toEqual([code, true, code === 'EIO'])
    }
    began.set(a, clock.monotonicMs() - 6_000)
    clock.advance(10_000)
    expect(stateA.isFull).toBe(true)
    began.delete(a)
    clock.advance(5_000)
    expect([stateA.isFull, has('/a')]).toEqual([false, true])
  })
})

test('for any sequence of fsyncs, pauses and free space, the state matches the limits', async () => {
  const step = fc.record({
    seconds: fc.integer({ min: 1, max: 12 }),
    sync: fc.constantFrom('keep', 'end', 'begin'),
    freezeMs: fc.constantFrom(0, 0, 0, 5_000),
    freeGib: fc.integer({ min: 0, max: 8 })
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 15 }), steps => {
      const { clock, disk, began, a, stateA, stuck } = setup()
      let countedMs = -1
      for (const { seconds, sync, freezeMs, freeGib } of steps) {
        if (sync !== 'keep') countedMs = sync === 'end' ? -1 : 0
        if (sync === 'begin') began.set(a, clock.monotonicMs())
        if (sync === 'end') began.delete(a)
        disk.free = freeGib * GIB
        clock.freeze(freezeMs)
        clock.advance(seconds * 1_000)
        if (countedMs >= 0) countedMs += seconds * 1_000
        if (stuck.length > 0) {
          expect(countedMs).toBeGreaterThan(60_000)
          return
        }
        expect(countedMs).toBeLessThanOrEqual(60_000)
        expect(stateA.isStalled).toBe(countedMs > 5_000)
        if (countedMs > 30_000) expect(stateA.rejection).toContain('stall.refuse')
        else if (countedMs <= 5_000 && freeGib < 1) expect(stateA.rejection).toContain('free.refuse')
        else if (countedMs <= 5_000 && freeGib > 1) expect(stateA.rejection).toBe(null)
      }
    })
  )
})
