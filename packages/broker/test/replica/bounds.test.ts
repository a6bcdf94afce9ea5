// Checks what each feature is promised, in every combination of the inputs of `boundsOf`.
import { CLEANUP_PAUSE, DELETION_PROTECTION, KEEP_JOBS_SETTING } from '@streambus/protocol'
import { expect, test } from 'vitest'
import type { TopicImage } from '../../src/metadata/image.ts'
import { MirrorTable } from '../../src/metadata/mirror-table.ts'
import type { RemoteLog } from '../../src/metadata/remote-table.ts'
import {
  type Bounds,
  type BoundsInput,
  backupRangeOf,
  boundsOf,
  type Hold,
  isExpirable,
  isJobExpirable
} from '../../src/replica/bounds/bounds.ts'
import { allowsDeleteRecords, limitsOf, requiredLogStart } from '../../src/replica/bounds/limits.ts'

const HELD_BOUNDS = ['localDeleteEnd', 'retentionEnd', 'compactEnd', 'decidedEnd', 'purgeEnd'] as const
const LOG_START = 20
const HIGH_WATERMARK = 80

/** The offsets of different inputs differ, so that a bound shows which input has decided it. */
const VALUES = {
  mirror: [null, 'mirroring', 'forced', 'checked', 'demoted', 'promoted'],
  cut: [null, [5, 12, 15], [31, 51, 71], [83, 85, 91]],
  isProtected: [false, true],
  isPaused: [false, true],
  isTiering: [false, true],
  remote: [null, [10, 10], [10, 40], [33, 75], [86, 95]],
  heldOffset: [null, 35],
  sourceLogStart: [0, 45],
  logStableOffset: [47, HIGH_WATERMARK],
  replicatedOffset: [null, 55],
  durableEndOffset: [27, 100]
} as const
type Case = { readonly [Name in keyof typeof VALUES]: (typeof VALUES)[Name][number] }

const CASES = Object.entries(VALUES).reduce<object[]>(
  (cases, [name, values]) => cases.flatMap(each => values.map(value => ({ ...each, [name]: value }))),
  [{}]
) as Case[]

function topicOf({ mirror, cut, isProtected, isPaused }: Case): TopicImage {
  const configs = new Map<string, string>()
  if (isProtected) configs.set(DELETION_PROTECTION, 'true')
  if (isPaused) configs.set(CLEANUP_PAUSE, '1h')
  const promotion = mirror === 'forced' || mirror === 'checked' ? { isForced: mirror === 'forced' } : null
  return {
    id: 'T',
    configs,
    ...(mirror && { mirror: { state: promotion ? 'promoting' : mirror, promotion } }),
    ...(cut && { cut: { startOffsets: [cut[0]], stableOffsets: [cut[1]], endOffsets: [cut[2]] } })
  } as unknown as TopicImage
}

function inputOf(each: Case, holds?: Record<string, Hold>): BoundsInput {
  const { remote, heldOffset } = each
  const hold = Object.fromEntries(HELD_BOUNDS.map(bound => [bound, heldOffset]))
  const segments = remote?.[0] === remote?.[1] ? [] : [{}]
  return {
    ...each,
    limits: limitsOf(topicOf(each), 0),
    holds: holds ?? (heldOffset === null ? {} : { feature: hold }),
    settings: { tiering: each.isTiering ? {} : null },
    log: { logStartOffset: LOG_START, durableEndOffset: each.durableEndOffset },
    remote: remote && ({ startOffset: remote[0], endOffset: remote[1], segments } as unknown as RemoteLog),
    sharedLogStart: LOG_START,
    releasedEnd: 0,
    highWatermark: HIGH_WATERMARK,
    isSoleReplica: each.replicatedOffset === null,
    replicatedOffset: each.replicatedOffset ?? 0
  }
}

const isMirrored = ({ mirror }: Case) => mirror !== null && mirror !== 'promoted'
const cutOf = (each: Case) => (isMirrored(each) && each.mirror !== 'demoted' ? each.cut : null)
const isTiered = ({ isTiering, remote }: Case) => isTiering || remote?.[0] !== remote?.[1]
const isStopped = ({ isProtected, isPaused }: Case) => isProtected || isPaused
/** The end of the records that retention may remove from the partition altogether. */
const lostEnd = (each: Case, bounds: Bounds) => (isTiered(each) ? bounds.retentionEnd : bounds.localDeleteEnd)

/** Expects that `holds` is true in each case that `applies` selects. */
function check(applies: (each: Case) => unknown, holds: (bounds: Bounds, each: Case) => boolean): void {
  const cases = CASES.filter(applies)
  expect(cases.length).toBeGreaterThan(0)
  expect(cases.find(each => !holds(boundsOf(inputOf(each)), each))).toBeUndefined()
}
const always = () => true

test('clients read exactly what is committed, unless a cut limits them', () => {
  check(
    each => !cutOf(each),
    ({ readEnd, stableEnd }, each) => readEnd === HIGH_WATERMARK && stableEnd === each.logStableOffset
  )
  check(cutOf, ({ readEnd, stableEnd }, each) => {
    const [, cutStable, cutEnd] = each.cut!.map(offset => Math.max(offset, LOG_START))
    return readEnd === Math.min(cutEnd!, HIGH_WATERMARK) && stableEnd === Math.min(cutStable!, each.logStableOffset)
  })
})

test('reads begin in the remote log if it has segments, but never above the high watermark', () => {
  check(always, ({ readStart }, { remote }) =>
    remote?.[0] === remote?.[1] ? readStart === LOG_START : readStart === Math.min(remote![0], HIGH_WATERMARK)
  )
})

test('cleanup never passes what clients can read', () => {
  check(always, b => b.localDeleteEnd <= b.readEnd && b.compactEnd <= b.stableEnd && b.decidedEnd <= b.readEnd)
})

test('a tiered partition deletes local records up to what it has uploaded, whatever limits its total retention', () => {
  check(isTiered, ({ localDeleteEnd, readEnd }, { remote, heldOffset }) => {
    return localDeleteEnd === Math.min(remote?.[1] ?? 0, readEnd, heldOffset ?? Infinity)
  })
})

test('the local log follows the remote start, as far as it is committed, durable and not held', () => {
  check(always, ({ localTrimEnd }, { remote, durableEndOffset, heldOffset }) => {
    return localTrimEnd === Math.min(remote?.[0] ?? 0, HIGH_WATERMARK, durableEndOffset, heldOffset ?? Infinity)
  })
})

test('segments below the log start can always be freed', () => {
  check(
    each => !isTiered(each),
    ({ localDeleteEnd }) => localDeleteEnd >= LOG_START
  )
})

test('a cleanup pause keeps every record', () => {
  check(
    each => each.isPaused,
    (bounds, each) => lostEnd(each, bounds) <= LOG_START && bounds.compactEnd === 0 && bounds.followEnd === null
  )
})

test("a mirror's retention deletes only what a protected copy's source or cut no longer has", () => {
  check(
    each => isMirrored(each) && !each.isPaused,
    (bounds, each) => {
      const sourceStart = each.isProtected ? (cutOf(each)?.[0] ?? each.sourceLogStart) : 0
      const isExact = bounds.retentionEnd === Math.min(sourceStart, each.heldOffset ?? Infinity)
      return isExact && lostEnd(each, bounds) <= Math.max(sourceStart, LOG_START)
    }
  )
})

test("a mirror follows its source up to the cut's start, unless the operator has stopped deletions", () => {
  check(isMirrored, ({ followEnd }, each) => followEnd === (isStopped(each) ? null : (cutOf(each)?.[0] ?? Infinity)))
})

test('tombstones stay until every replica has them', () => {
  check(always, ({ purgeEnd }, { replicatedOffset, heldOffset }) => {
    return purgeEnd === Math.min(replicatedOffset ?? Infinity, heldOffset ?? Infinity)
  })
})

test('without a reason to keep records, cleanup reaches everything that clients can read', () => {
  check(
    each => !isMirrored(each) && !each.isPaused && each.heldOffset === null,
    (bounds, each) =>
      lostEnd(each, bounds) >= HIGH_WATERMARK &&
      bounds.compactEnd === each.logStableOffset &&
      bounds.decidedEnd === HIGH_WATERMARK
  )
})

test.for(HELD_BOUNDS)('the lowest hold on %s decides, raises no bound and changes no read', bound => {
  const holds = { first: { [bound]: 60 }, second: { [bound]: 25 }, third: {} }
  check(
    each => each.heldOffset === null,
    (free, each) => {
      const held = boundsOf(inputOf(each, holds))
      const reads = ['readStart', 'readEnd', 'stableEnd', 'followEnd'] as const
      return (
        held[bound] === Math.min(free[bound], 25) &&
        (bound !== 'retentionEnd' || lostEnd(each, held) <= 25) &&
        HELD_BOUNDS.every(name => held[name] <= free[name]) &&
        reads.every(name => held[name] === free[name])
      )
    }
  )
})

test.for([34, 35])('forecasts expect the record at offset %i to expire exactly if retention may delete it', offset => {
  const holds = { reason: { retentionEnd: 35 } }
  check(
    each => !isMirrored(each),
    (_, each) => isExpirable(inputOf(each, holds), offset) === offset < boundsOf(inputOf(each, holds)).retentionEnd
  )
})

test.for([0, 25, 65])('a topic that keeps jobs loses records only below %i, unless it is a copy', releasedEnd => {
  check(always, (free, each) => {
    const topic = topicOf(each)
    const limits = limitsOf({ ...topic, configs: new Map([...topic.configs, [KEEP_JOBS_SETTING, 'true']]) }, 0)
    const input = { ...inputOf(each), limits, releasedEnd }
    const kept = boundsOf(input)
    const retentionEnd = Math.min(free.retentionEnd, isMirrored(each) ? Infinity : releasedEnd)
    return (
      kept.retentionEnd === retentionEnd &&
      lostEnd(each, kept) <= Math.max(retentionEnd, LOG_START) &&
      (!isTiered(each) || kept.localDeleteEnd === free.localDeleteEnd) &&
      !isJobExpirable(input, 70)
    )
  })
})

test('DeleteRecords is rejected for protected and mirrored topics', () => {
  check(always, (_, each) => allowsDeleteRecords(inputOf(each).limits) === !(each.isProtected || isMirrored(each)))
})

test.for([0, 25, 65])('a standby that has skipped to offset %i deletes only what it may', skippedOffset => {
  const mirrors = new MirrorTable()
  mirrors.sourceLogs.set('T', new Map([[0, { missed: { untilOffset: skippedOffset } } as never]]))
  check(always, ({ followEnd }, each) => {
    const required = requiredLogStart({ mirrors }, topicOf(each), 0)
    if (!cutOf(each) || followEnd === null) return required === 0
    return required === (each.mirror === 'checked' ? skippedOffset : Math.min(skippedOffset, followEnd))
  })
})

test.for([0, 25, 99])('a backup with the required log start %i has what clients would read', requiredStart => {
  const range = { clientStartOffset: 10, startOffset: LOG_START, endOffset: 88, committedOffset: HIGH_WATERMARK }
  check(always, ({ readEnd }, each) => {
    const { clientStartOffset, endOffset, committedOffset } = backupRangeOf(range, inputOf(each).limits, requiredStart)
    return (
      committedOffset === readEnd &&
      endOffset === Math.min(88, Math.max(cutOf(each)?.[2] ?? 88, LOG_START)) &&
      clientStartOffset === Math.max(10, Math.min(requiredStart, readEnd))
    )
  })
})
