// Reads a record as a dead letter, and turns its job into the record that a redrive sends.
import {
  DELAY_HEADER,
  type DeadLetterOrigin,
  ORIGIN_HEADER,
  type RecordView,
  readDeadLetterOrigin,
  withoutDeadLetterHeaders
} from '@streambus/protocol/records'
import { detached } from '../records/copy-writer.ts'
import type { NewRecord } from '../records/record-store.ts'
import type { RecordPlace } from '../records/shown.ts'

const TOPIC_NAME = /^[\w.-]{1,249}$/
const TOPIC_ID = /^[\w-]{1,36}$/

export interface Letter extends RecordPlace {
  readonly origin: DeadLetterOrigin
  /** Null: the letter only names its job, as it does without errors.deadletterqueue.copy.record.enable. */
  readonly job: NewRecord | null
}

/** Null: the headers do not name a job in another topic. */
export function readLetter(record: RecordView, topic: string, partition: number): Letter | null {
  const { offset, key, value, headers } = record
  const origin = readDeadLetterOrigin(headers)
  if (origin === null || origin.topic === topic || !TOPIC_NAME.test(origin.topic)) return null
  if (origin.topicId !== null && !TOPIC_ID.test(origin.topicId)) return null
  const isCopy = key !== null || value !== null || withoutDeadLetterHeaders(headers).length > 0
  return { partition, offset, origin, job: isCopy ? detached(record) : null }
}

/** The job has waited for its delay once. `original` replaces an earlier origin, so that headers do not pile up. */
export function redrivenJob({ key, value, headers }: NewRecord, original: string): NewRecord {
  const kept = withoutDeadLetterHeaders(headers).filter(each => each.key !== DELAY_HEADER && each.key !== ORIGIN_HEADER)
  return { key, value, headers: [...kept, { key: ORIGIN_HEADER, value: Buffer.from(original) }] }
}
