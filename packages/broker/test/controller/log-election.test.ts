import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { alterPartition } from '../../src/controller/alter-partition.ts'
import { elect } from '../../src/controller/election.ts'
import { electByLogs, type LogElection } from '../../src/controller/log-election.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import type { LogCondition, LogReport } from '../../src/rpc/log-report.ts'

/** A log is modelled as the leader epoch of each record. Records with the same offset and epoch are identical. */
type Log = readonly number[]

function reportOf(log: Log, condition: LogCondition = 'intact'): LogReport {
  const epochs = [...new Set(log)].map(epoch => [epoch, log.indexOf(epoch)] as const)
  return { condition, lastEpoch: log.at(-1) ?? -1, endOffset: log.length, highWatermark: 0, epochs }
}

function run(partition: Partial<PartitionImage>, reports: Record<number, LogReport>, more: Partial<LogElection> = {}) {
  const leaderless = { index: 0, leader: -1, leaderEpoch: 5, partitionEpoch: 9, replicas: [1, 2, 3], isr: [] }
  return electByLogs(
    { ...leaderless, ...partition },
    {
      reports: new Map(Object.entries(reports).map(([id, report]) => [Number(id), report])),
      isRemoved: () => false,
      mayLoseUnflushed: false,
      isUncleanAllowed: false,
      ...more
    }
  )
}

const SHORT = reportOf([0])
const FULL = reportOf([0, 0, 1])
const ALL = { eligible: [1, 2, 3] }

describe('after a full stop', () => {
  test('one unverified log is not enough, and the longer of two wins', () => {
    expect(run(ALL, { 1: SHORT }).leader).toBe(-1)
    expect(run(ALL, { 1: SHORT, 2: FULL })).toMatchObject({ leader: 2, isr: [2], eligible: [1, 3], leaderEpoch: 6 })
    expect(run(ALL, { 2: FULL, 1: FULL })).toMatchObject({ leader: 1 })
  })

  test('one verified log is enough, unless its broker has crashed since it left the ISR', () => {
    const reports = { 3: reportOf([0], 'verified') }
    expect(run(ALL, reports).leader).toBe(3)
    expect(run({ ...ALL, unverified: [3] }, reports).leader).toBe(-1)
  })

  test('a corrupt replica shows which disk is the bad one, and stops being eligible', () => {
    const elected = run(ALL, { 1: reportOf([0, 0, 1, 1], 'damaged'), 2: FULL })
    expect(elected).toMatchObject({ leader: 2, eligible: [3] })
    expect(elected.uncleanEpoch).toBeUndefined()
  })

  test('a clean election neither awaits nor compares a log in a lost directory', () => {
    const lost = { ...reportOf([], 'offline'), isDirectoryLost: true }
    const two = { replicas: [1, 2], eligible: [1, 2] }
    expect(run(two, { 1: lost, 2: FULL })).toMatchObject({ leader: 2, eligible: [] })
    expect(run(ALL, { 1: lost, 2: SHORT })).toMatchObject({ leader: -1, ...ALL })
    expect(run({ eligible: [1, 2] }, { 1: lost, 2: lost, 3: SHORT }).leader).toBe(-1)
  })

  test('an election that would give up records waits for a lost directory, which may come back', () => {
    const lost = { ...reportOf([], 'offline'), isDirectoryLost: true }
    expect(run({ eligible: [1, 2] }, { 1: lost, 2: reportOf([0], 'damaged'), 3: SHORT }).leader).toBe(-1)
    const two = { replicas: [1, 2], eligible: [1, 2] }
    const reports = { 1: lost, 2: reportOf([0], 'damaged') }
    expect(run(two, reports).leader).toBe(-1)
    const { leader, uncleanEpoch } = run(two, reports, { isUncleanAllowed: true })
    expect([leader, uncleanEpoch]).toEqual([2, undefined])
  })

  test('a log that ends in an epoch that has not begun is corrupt', () => {
    expect(run(ALL, { 1: reportOf([0, 77]), 2: FULL })).toMatchObject({ leader: 2, eligible: [3] })
  })

  test("an empty log without an epoch loses only to a longer one of the last leader's epoch", () => {
    const leaderWith = (log: Log) =>
      run({ replicas: [1, 2], eligible: [1] }, { 1: { ...reportOf([]), endOffset: 2 }, 2: reportOf(log) }).leader
    expect([leaderWith([0, 4, 4]), leaderWith([0, 3, 3])]).toEqual([2, 1])
  })

  test('with flush.policy=os every eligible log is compared', () => {
    expect(run(ALL, { 1: SHORT, 2: SHORT }, { mayLoseUnflushed: true }).leader).toBe(-1)
    expect(run(ALL, { 1: SHORT, 2: SHORT, 3: FULL }, { mayLoseUnflushed: true }).leader).toBe(3)
  })

  test('neither a removed broker nor a new replica is waited for', () => {
    expect(run(ALL, { 1: FULL }, { isRemoved: id => id !== 1 }).leader).toBe(1)
    expect(run({ eligible: [1], adding: [2, 3] }, { 1: FULL }).leader).toBe(1)
  })
})

describe('a rolled-back log that ends in records that were never committed', () => {
  const committed = (log: Log, highWatermark = log.length): LogReport => ({ ...reportOf(log), highWatermark })
  const PAIR = { replicas: [1, 2], eligible: [1] }

  test.each([
    ['an earlier', [0, 0, 0, 0], [0, 2, 2]],
    ['a later', [0, 2, 2, 2], [0, 0, 0]]
  ])('of %s epoch wins no election, although it is the only eligible one', (_, rolledBack, other) => {
    const reports = { 1: committed(rolledBack, 1), 2: committed(other) }
    expect(run(PAIR, reports).leader).toBe(-1)
    expect(run(PAIR, reports, { isUncleanAllowed: true })).toMatchObject({ leader: 2, uncleanEpoch: 6 })
    // Without the high watermark, the other log may be the one whose records were never committed.
    expect(run(PAIR, { ...reports, 2: committed(other, 1) }).leader).toBe(1)
  })

  test.each([[[0, 2]], [[0, 2, 2, 2]]])('loses to a second eligible log, although %j has a later epoch', rolledBack => {
    for (const condition of ['intact', 'verified'] as const) {
      const elected = run(ALL, { 1: committed(rolledBack, 1), 2: { ...committed([0, 0, 0]), condition } })
      expect([elected.leader, elected.uncleanEpoch]).toEqual([2, undefined])
    }
  })

  test('is not inferred from a high watermark that predates an unclean election', () => {
    expect(run({ ...PAIR, uncleanEpoch: 2 }, { 1: committed([0, 2, 2], 1), 2: committed([0, 0]) }).leader).toBe(1)
  })

  test('is not inferred from the epoch of a compaction gap, which is that of the next batch', () => {
    const leaderWith = (own: Log, other: Log): number =>
      run(PAIR, { 1: committed(own, 0), 2: committed(other) }, { isCompacted: true }).leader
    expect([leaderWith([0, 2, 2], [0, 0]), leaderWith([0, 0, 2], [0, 2])]).toEqual([1, 1])
    expect(leaderWith([0, 0, 0], [0, 2])).toBe(-1)
  })

  test('is not inferred from a corrupt leader epoch in the other log', () => {
    const corrupt = committed([0, 2])
    expect(run(PAIR, { 1: committed([0, 0, 0]), 2: corrupt }).leader).toBe(1)
    expect(run({ eligible: [1, 2] }, { 1: reportOf([0, 0, 0]), 2: reportOf([0, 0, 0]), 3: corrupt }).leader).toBe(1)
  })
})

describe('with one eligible replica', () => {
  const ONE = { eligible: [1] }

  test('planted: a longer log wins although it has diverged', () => {
    expect(run(ONE, { 1: SHORT, 2: FULL }).leader).toBe(-1)
    expect(run(ONE, { 1: SHORT, 2: FULL, 3: SHORT }).leader).toBe(2)
    expect(run(ONE, { 1: reportOf([0, 0]), 2: reportOf([0, 1, 1]), 3: SHORT }).leader).toBe(1)
  })

  test('if it is lost, the longest other log wins once all have reported, as an unclean election', () => {
    const lost = reportOf([], 'unreadable')
    expect(run(ONE, { 1: lost, 2: SHORT }).leader).toBe(-1)
    expect(run(ONE, { 1: lost, 2: SHORT, 3: FULL })).toMatchObject({ leader: 3, eligible: [], uncleanEpoch: 6 })
    expect(run(ALL, { 1: lost, 2: lost, 3: lost }).leader).toBe(1)
  })

  test('if it is corrupt, the uncommitted tail of a deposed leader does not win over it', () => {
    expect(run(ONE, { 1: reportOf([0, 0, 0], 'damaged'), 2: reportOf([0, 1]), 3: SHORT }).leader).toBe(1)
    expect(run(ONE, { 1: reportOf([0], 'damaged'), 2: reportOf([0, 1]), 3: SHORT }).leader).toBe(2)
  })

  test('if it is lost and the others are down, it starts empty only once they are removed', () => {
    const reports = { 1: reportOf([], 'unreadable') }
    expect(run(ONE, reports, { isUncleanAllowed: true }).leader).toBe(-1)
    expect(run(ONE, reports, { isUncleanAllowed: true, isRemoved: () => true }).leader).toBe(1)
    expect(run(ONE, { 2: reportOf([]) }, { isUncleanAllowed: true }).leader).toBe(-1)
  })

  test('if it is lost, no log wins while a longer one may be offline', () => {
    const [lost, offline] = [reportOf([], 'unreadable'), reportOf([], 'offline')]
    expect(run(ONE, { 1: lost, 2: offline, 3: lost }).leader).toBe(-1)
    expect(run(ONE, { 1: lost, 2: offline, 3: SHORT }).leader).toBe(-1)
    expect(run(ONE, { 1: lost, 2: offline, 3: SHORT }, { isUncleanAllowed: true }).leader).toBe(3)
  })

  test('records that only it has are not given up without permission', () => {
    for (const own of [reportOf([0, 0, 1], 'unreadable'), reportOf([], 'offline')]) {
      const reports = { 1: own, 2: SHORT, 3: reportOf([0, 0]) }
      expect(run(ONE, reports).leader).toBe(-1)
      expect(run(ONE, reports, { isUncleanAllowed: true })).toMatchObject({ leader: 3, uncleanEpoch: 6 })
    }
    const { leader, uncleanEpoch } = run(ONE, { 1: reportOf([0, 0, 1], 'damaged'), 2: SHORT, 3: SHORT })
    expect([leader, uncleanEpoch]).toEqual([1, undefined])
  })
})

/** Replication as the product does it, on logs that are lists. */
class Model {
  partition: PartitionImage
  readonly logs = new Map<number, Log>()
  readonly down = new Set<number>()
  committed: Log = []
  readonly context

  constructor(replicas: readonly number[], minInSync: number) {
    this.partition = { index: 0, leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas, isr: replicas }
    this.context = { minInSync, comparesLogs: true, isAvailable: (id: number) => !this.down.has(id) }
    for (const id of replicas) this.logs.set(id, [])
  }

  step(kind: 'append' | 'fetch' | 'fence' | 'return' | 'alter', id: number): void {
    const { leader, leaderEpoch, partitionEpoch, isr } = this.partition
    const own = this.logs.get(leader)
    if (kind === 'fence') this.fence(id)
    else if (kind === 'return') this.down.delete(id)
    if (own === undefined)
      this.partition = this.elect([...this.logs.keys()].filter(this.context.isAvailable), 'verified')
    else if (kind === 'append') this.logs.set(leader, [...own, leaderEpoch])
    else if (kind === 'fetch' && !this.down.has(id)) this.logs.set(id, own)
    else if (kind === 'alter') {
      const joins = !this.down.has(id) && !isr.includes(id) && this.logs.get(id) === own
      const proposal = { nodeId: leader, leaderEpoch, partitionEpoch, isr: joins ? [...isr, id] : isr }
      this.partition = alterPartition(this.partition, proposal, this.context) as PartitionImage
    }
    this.#commit()
  }

  fence(id: number): void {
    this.down.add(id)
    this.partition = elect(this.partition, this.context)
  }

  elect(ids: readonly number[], condition: LogCondition): PartitionImage {
    const reports = Object.fromEntries(ids.map(id => [id, reportOf(this.logs.get(id)!, condition)]))
    return run(this.partition, reports)
  }

  #commit(): void {
    const { leader, isr, eligible = [] } = this.partition
    if (leader === -1 || eligible.length > 0 || isr.length < this.context.minInSync) return
    const own = this.logs.get(leader)!
    const end = Math.min(...isr.map(id => commonLength(own, this.logs.get(id)!)))
    if (end > this.committed.length) this.committed = own.slice(0, end)
  }
}

function commonLength(a: Log, b: Log): number {
  const at = a.findIndex((epoch, offset) => b[offset] !== epoch)
  return at === -1 ? a.length : at
}

// With min.insync.replicas=2, no history and no silent loss on one disk may cost a committed record.
test('planted: the first replica that restarts is elected', async () => {
  const kind = fc.constantFrom('append', 'append', 'fetch', 'fetch', 'fetch', 'fence', 'return', 'alter', 'alter')
  const steps = fc.array(fc.tuple(kind, fc.nat()), { minLength: 20, maxLength: 80 })
  const orders = fc.shuffledSubarray([1, 2, 3, 4], { minLength: 4 })
  await fc.assert(
    fc.property(
      fc.integer({ min: 2, max: 4 }),
      steps,
      orders,
      fc.tuple(fc.nat(), fc.nat()),
      (count, history, order, [bad, keep]) => {
        const replicas = [1, 2, 3, 4].slice(0, count)
        const model = new Model(replicas, 2)
        for (const [each, at] of history) model.step(each, 1 + (at % count))
        for (const id of replicas) model.fence(id)
        const log = model.logs.get(1 + (bad % count))!
        model.logs.set(1 + (bad % count), log.slice(0, keep % (log.length + 1)))
        const restarts = order.filter(id => id <= count)
        const leaders = restarts.map((_, at) => model.elect(restarts.slice(0, at + 1), 'intact').leader)
        expect(leaders.at(-1)).not.toBe(-1)
        for (const leader of leaders.filter(id => id !== -1)) {
          expect(model.logs.get(leader)!.slice(0, model.committed.length)).toEqual(model.committed)
        }
      }
    ),
    { numRuns: 2_000 }
  )
})

describe('an empty log outside the ELR', () => {
  const EMPTY = { ...reportOf([]), logStartOffset: 10, endOffset: 10, highWatermark: 10 }
  const WIPED = reportOf([], 'unreadable')
  const CURRENT = reportOf([2, 2])

  test('wins by its end offset if there was no unclean election', () => {
    expect(run({ eligible: [1] }, { 1: WIPED, 2: CURRENT, 3: EMPTY }).leader).toBe(3)
  })

  test('loses to records since an unclean election, but not to older ones', () => {
    const reports = { 1: WIPED, 2: CURRENT, 3: EMPTY }
    expect(run({ eligible: [1], uncleanEpoch: 2 }, reports).leader).toBe(2)
    expect(run({ eligible: [1], uncleanEpoch: 3 }, reports).leader).toBe(3)
  })

  test('wins against an eligible log that is empty too', () => {
    const reports = { 1: reportOf([], 'damaged'), 2: WIPED, 3: EMPTY }
    expect(run({ eligible: [1], uncleanEpoch: 2 }, reports).leader).toBe(3)
  })

  test('loses to later records in the next unclean election too', () => {
    expect(run({ eligible: [1], uncleanEpoch: 2 }, { 2: CURRENT, 3: EMPTY }, { isUncleanAllowed: true }).leader).toBe(2)
  })
})

test('the successor of a leader that has yielded is an unverified replica only if its log is as long', () => {
  const yielded = reportOf([0, 0, 1], 'verified')
  expect([FULL, SHORT].map(other => run(ALL, { 1: yielded, 2: other }, { avoided: 1 }).leader)).toEqual([2, 1])
})

describe('a log outside the ELR whose records all precede an unclean election', () => {
  const elected = run({ eligible: [3] }, { 1: reportOf([0, 1, 1, 1]) }, { isUncleanAllowed: true })
  const offline = { ...elected, leader: -1, leaderEpoch: 9, isr: [], eligible: [1] }
  const committed = (log: Log): LogReport => ({ ...reportOf(log), highWatermark: log.length })
  const emptyAt = (endOffset: number): LogReport => ({ ...reportOf([]), logStartOffset: endOffset, endOffset })
  const leaderOf = (eligible: LogReport, other: LogReport, partition: PartitionImage = offline): number =>
    run(partition, { 1: eligible, 2: other, 3: reportOf([]) }).leader
  const KEPT = committed([0, 1, 1, 1])

  test('wins against a shortened eligible log if the election has kept its records', () => {
    for (const log of [[], [0], [0, 1, 1]]) expect(leaderOf(reportOf(log), KEPT)).toBe(2)
    expect(leaderOf(SHORT, reportOf([0, 1]))).toBe(2)
  })

  test('loses if it has a record that the election has given up, as after a disk rollback', () => {
    expect(leaderOf(KEPT, committed([0, 1, 1, 1, 1]))).toBe(1)
    for (const epoch of [0, 2]) expect(leaderOf(SHORT, committed([0, epoch]))).toBe(1)
  })

  test('loses if the eligible log may have other records at its offsets', () => {
    for (const log of [reportOf([0, 6]), emptyAt(2), { ...emptyAt(2), deletedEpoch: 6 }])
      expect(leaderOf(log, KEPT)).toBe(1)
  })

  test('loses after a further unclean election by a controller that does not record the log end', () => {
    expect(leaderOf(SHORT, KEPT, { ...offline, uncleanEpoch: 8 })).toBe(1)
  })

  test('loses to later records even after its replica has rejoined, because its disk may be rolled back', () => {
    const context = { isAvailable: () => true, minInSync: 1 }
    const healed = alterPartition(elected, { ...elected, nodeId: 1, isr: [1, 2, 3] }, context) as PartitionImage
    expect(healed.isr).toEqual([1, 2, 3])
    const partition = { ...healed, leader: -1, isr: [], eligible: [1] }
    const current = committed([0, 1, 1, 1, 6])
    expect(leaderOf(current, committed([0, 1, 1, 1, 1, 1]), partition)).toBe(1)
    expect(run(partition, { 2: emptyAt(6), 3: current }, { isUncleanAllowed: true }).leader).toBe(3)
  })
})

describe('after an unclean election, an empty eligible log that ends beyond a log with records', () => {
  const partition = { ...ALL, uncleanEpoch: 1 }
  const empty = { ...reportOf([]), logStartOffset: 9, endOffset: 9 }

  test('is judged by a third eligible log', () => {
    expect(run(partition, { 1: empty, 2: FULL }).leader).toBe(-1)
    expect(run(partition, { 1: empty, 2: FULL, 3: FULL }).leader).toBe(2)
    expect(run(partition, { 1: empty, 2: FULL, 3: empty }).leader).toBe(1)
  })

  test('is judged by a log outside the ELR, and also after a leader has yielded', () => {
    const pair = { ...partition, eligible: [1, 2] }
    expect(run(pair, { 1: empty, 2: FULL }).leader).toBe(-1)
    expect(run(pair, { 1: empty, 2: FULL, 3: { ...FULL, endOffset: 9 } }).leader).toBe(1)
    expect(run(partition, { 1: empty, 2: FULL }, { avoided: 3 }).leader).toBe(-1)
  })

  test('loses if no other log confirms its end', () => {
    expect(run(partition, { 1: { ...empty, deletedEpoch: 0 }, 2: SHORT, 3: SHORT }).leader).toBe(2)
    expect(run(partition, { 1: empty, 2: FULL }, { isRemoved: id => id === 3 }).leader).toBe(2)
  })

  test('loses if that election gave up its deleted records', () => {
    const reports = { 1: { ...empty, deletedEpoch: 0 }, 2: SHORT }
    const leaderAfter = (endOffset: number): number =>
      run({ ...partition, uncleanEnd: { leaderEpoch: 1, lastEpoch: 0, endOffset } }, reports).leader
    expect([1, 9].map(leaderAfter)).toEqual([2, 1])
  })
})

describe('an eligible log from a disk snapshot that predates an unclean election', () => {
  const partition = { ...ALL, uncleanEpoch: 3, uncleanEnd: { leaderEpoch: 3, lastEpoch: 0, endOffset: 2 } }
  const kept = reportOf([0, 0])
  const emptied = { ...reportOf([]), endOffset: 2, deletedEpoch: 0 }

  test.each([
    ['ends beyond the winner', reportOf([0, 0, 0])],
    ['has a later epoch than the winner', reportOf([0, 1])]
  ])('loses if it %s', (_, stale) => {
    for (const other of [kept, emptied, { ...kept, condition: 'verified' as const }])
      expect(run(partition, { 1: stale, 2: other })).toMatchObject({ leader: 2, uncleanEpoch: 3 })
  })

  test('does not lose to a log that lacks records of the winner', () => {
    expect(run(partition, { 1: reportOf([0, 0, 0]), 2: reportOf([0, 0, 0]), 3: reportOf([]) }).leader).toBe(1)
  })

  test('is not assumed if all eligible logs end beyond the recorded end', () => {
    expect(run(partition, { 1: reportOf([0, 0, 0]), 2: reportOf([0, 0, 0, 0]) }).leader).toBe(2)
  })
})
