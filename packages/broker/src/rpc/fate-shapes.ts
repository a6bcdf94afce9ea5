// The wire shapes of the fates of records, and of the evidence from which they are derived.
import type { Fate, FateRange, FateReason } from '@streambus/protocol'
import { array, boolean, narrowed, nullable, number, optional, string, struct, tuple } from './shape.ts'

const spans = array<readonly [number, number]>(tuple(number, number))
const offsets = { fromOffset: number, toOffset: number }
const position = struct({ partition: number, offset: number })
const reason = nullable(narrowed<FateReason>(string))
const range = { ...offsets, fate: narrowed<FateRange['fate']>(string), reason, clientId: nullable(string) }
const countQuery = { topicId: string, partition: number, ...offsets }

export const countQueries = array(struct(countQuery))

export const evidenceQueries = array(
  struct({
    ...countQuery,
    group: string,
    leaderEpoch: number,
    consumer: nullable(struct({ clientId: string, host: string, ageMs: number }))
  })
)

export const evidence = struct({
  received: spans,
  doubtful: spans,
  missed: spans,
  outOfRangeOffset: optional(number),
  firstOffset: number,
  latest: nullable(struct({ ...offsets, ageMs: number, isAlone: boolean })),
  log: nullable(
    struct({
      startOffset: number,
      endOffset: number,
      leaderEpoch: number,
      epochEndOffset: number,
      hasGaps: boolean,
      removals: array(struct({ toOffset: number, reason: string }))
    })
  )
})

export const shareFates = optional(
  struct({
    resumeOffset: number,
    completedCount: number,
    skippedCount: number,
    ranges: array(struct({ ...range, linkPartition: number, linkOffset: number })),
    hasGaps: boolean
  })
)

export const fateQuery = struct({ topic: string, topicId: nullable(string), records: array(position) })

export const readerFates = struct({
  groupId: string,
  fates: array(
    struct({
      fate: narrowed<Fate | 'none'>(string),
      reason,
      timeMs: nullable(number),
      earliestMs: nullable(number),
      clientId: nullable(string),
      link: nullable(position),
      attempts: nullable(number),
      group: string,
      isQueue: boolean,
      memberCount: number,
      position: nullable(number),
      movedMs: nullable(number)
    })
  )
})

export const topicFates = optional(
  array(
    struct({
      topic: string,
      waiting: nullable(number),
      inProgress: nullable(number),
      finished: number,
      skipped: number,
      expired: number,
      deleted: number,
      dead: number,
      cancelled: number,
      unknown: number,
      deadJobs: number,
      finishedMs: nullable(number)
    })
  )
)

export const exceptions = optional(array(struct({ topic: string, partition: number, ...range, timeMs: number })))
