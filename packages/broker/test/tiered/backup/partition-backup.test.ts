import { expect, test } from 'vitest'
import { type LogState, PartitionBackup } from '../../../src/tiered/backup/partition-backup.ts'

const MIB = 1024 * 1024
const NO_PACKS = { lostKeys: new Set<string>(), rewriteBudgets: new Map<string, number>() }
const LOG: LogState = {
  startOffset: 0,
  endOffset: 0,
  committedOffset: Infinity,
  lastEpochEndOffset: -1,
  purgedOffset: 0,
  lostOffset: 0,
  sizeBytes: Infinity,
  leaderEpoch: 3,
  uncleanEpoch: -1,
  isCompacted: false
}

/** Plans a cut (a restore point) and uploads the missing offset ranges, at one byte per offset. Returns the ranges. */
function cut(backup: PartitionBackup, log: Partial<LogState>, packs = NO_PACKS): string {
  backup.plan({ ...LOG, ...log }, packs)
  const ranges = backup.missingRanges.map(({ fromOffset: baseOffset, untilOffset: endOffset }) => {
    const extent = { key: `p${baseOffset}`, position: 0, length: endOffset - baseOffset, baseOffset, endOffset, crc: 0 }
    expect(backup.add(baseOffset, extent)).toBe(true)
    return `${baseOffset}-${endOffset}`
  })
  return ranges.join(' ')
}

/** Has the extents 10-110, 110-150 and 150-170. */
function threeExtents(): PartitionBackup {
  const backup = new PartitionBackup()
  for (const endOffset of [110, 150, 170]) cut(backup, { startOffset: 10, endOffset })
  return new PartitionBackup(backup.save())
}

test.each<[string, Partial<LogState>, string]>([
  ['continues the extents', {}, '170-180'],
  ['has a later start', { startOffset: 120 }, '170-180'],
  ['starts beyond the extents', { startOffset: 175 }, '175-180'],
  ['has older records', { startOffset: 4 }, '4-10 170-180'],
  ['has older records, whose tombstones may be purged', { startOffset: 4, isCompacted: true }, '170-180'],
  ['had an unclean election', { uncleanEpoch: 4, leaderEpoch: 4 }, '10-180'],
  ['lost its tail and grew again', { lastEpochEndOffset: 160, leaderEpoch: 4 }, '10-180'],
  ['is shorter', { endOffset: 160 }, '10-160'],
  ['has purged only what the extents have', { purgedOffset: 170 }, '170-180'],
  ['has purged a tombstone that the extents lack', { purgedOffset: 171 }, '10-180']
])('a log that %s', (_, log, ranges) => {
  expect(cut(threeExtents(), { startOffset: 10, endOffset: 180, ...log })).toBe(ranges)
})

test('the extents of a vanished or sparse pack are replaced alone, unless the log has lost or purged their range', () => {
  const log = { startOffset: 10, endOffset: 170 }
  const vanished = { ...NO_PACKS, lostKeys: new Set(['p110']) }
  const sparse = { ...NO_PACKS, rewriteBudgets: new Map([['p110', MIB]]) }
  expect([
    cut(threeExtents(), log, vanished),
    cut(threeExtents(), { ...log, purgedOffset: 120 }, vanished),
    cut(threeExtents(), log, sparse),
    cut(threeExtents(), { ...log, lostOffset: 120 }, sparse),
    cut(threeExtents(), { ...log, purgedOffset: 120 }, sparse),
    cut(threeExtents(), { ...log, purgedOffset: 120, sizeBytes: 100 }, sparse)
  ]).toEqual(['110-150', '10-170', '110-150', '', '', '10-170'])
})

test.each<[string, Partial<LogState>, Partial<LogState>]>([
  ['is compacted', {}, { isCompacted: true }],
  ['has purged tombstones', {}, { purgedOffset: 20 }],
  ['had purged tombstones on an earlier leader', { purgedOffset: 20 }, {}]
])('if a log %s, all extents after a replaced one are replaced too', (_, earlier, current) => {
  const log = { startOffset: 10, endOffset: 170 }
  const backup = threeExtents()
  cut(backup, { ...log, ...earlier })
  const vanished = { ...NO_PACKS, lostKeys: new Set(['p110']) }
  const sparse = (sizeBytes: number) => ({ ...NO_PACKS, rewriteBudgets: new Map([['p110', sizeBytes]]) })
  const ranges = [vanished, sparse(MIB), sparse(50)].map(packs =>
    cut(new PartitionBackup(backup.save()), { ...log, ...current, leaderEpoch: 4 }, packs)
  )
  // Releasing 50 bytes is not worth the upload of 60.
  expect(ranges).toEqual(['110-170', '110-170', ''])
})

test("the purged offset of one leader does not excuse the next leader's purges", () => {
  const backup = new PartitionBackup()
  const log = { endOffset: 100, isCompacted: true, purgedOffset: 90 }
  const upload = (baseOffset: number, endOffset: number) =>
    backup.add(baseOffset, { key: 'p', position: 0, length: 1, baseOffset, endOffset, crc: 0 })
  backup.plan({ ...LOG, ...log }, NO_PACKS)
  upload(0, 30)
  // This leader still has values whose tombstones the first has purged.
  backup.plan({ ...LOG, ...log, purgedOffset: 0, leaderEpoch: 4 }, NO_PACKS)
  upload(30, 60)
  expect(cut(backup, { ...log, leaderEpoch: 5 })).toBe('0-100')
})

test.each<[string, Partial<LogState>, string]>([
  ['is kept under the same leader', { endOffset: 190 }, '180-190'],
  ['is replaced under another leader, whatever its epochs say', { endOffset: 190, leaderEpoch: 4 }, '170-190'],
  ['is dropped alone when the next cut ends at the high watermark', { endOffset: 175 }, '170-175']
])('an uncommitted tail %s', (_, log, ranges) => {
  const backup = threeExtents()
  cut(backup, { startOffset: 10, endOffset: 180, committedOffset: 172 })
  expect(cut(new PartitionBackup(backup.save()), { startOffset: 10, ...log })).toBe(ranges)
})

test('an extent that overlaps its predecessor is rejected', () => {
  const backup = threeExtents()
  backup.plan({ ...LOG, startOffset: 10, endOffset: 180 }, NO_PACKS)
  expect(backup.add(170, { key: 'p', position: 0, length: 1, baseOffset: 169, endOffset: 180, crc: 0 })).toBe(false)
})

test.each([100, 100_000, 5 * MIB])('%d bytes per cut give few extents, and few uploads of each byte', bytes => {
  const backup = new PartitionBackup()
  let uploadedBytes = 0
  for (let count = 1; count <= 1_000; count++) {
    const [from = 0, until = 0] = cut(backup, { endOffset: count * bytes })
      .split('-')
      .map(Number)
    uploadedBytes += until - from
    expect(backup.extents.length).toBeLessThanOrEqual(2 * Math.log2(count) + 2 + (count * bytes) / (4 * MIB))
  }
  expect(uploadedBytes / (1_000 * bytes)).toBeLessThan(bytes < MIB ? 6 : 1.001)
})
