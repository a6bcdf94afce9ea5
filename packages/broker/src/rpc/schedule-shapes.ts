// The wire shapes of the requests that a schedule's coordinator sends to a partition's leader.
import { array, bytes, nullable, number, optional, string, struct } from './shape.ts'

const target = { groupId: string, topicId: string, name: string, partition: number }

export const occurrences = struct({
  ...target,
  fromOffset: number,
  dueMs: array(number),
  key: nullable(bytes),
  value: bytes,
  headers: array(struct({ key: string, value: bytes }))
})

export const addedOccurrences = struct({ addedMs: array(number), nextOffset: number, lastOffset: optional(number) })

export const occurrence = struct({ ...target, offset: number })
