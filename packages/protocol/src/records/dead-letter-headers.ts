// The text headers that identify a dead letter's source record (KIP-1191).
import type { RecordHeader } from './record-iterator.ts'

const PREFIX = '__dlq.errors.'
const DECIMAL = /^\d{1,15}$/

export interface DeadLetterOrigin {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly group: string
  readonly deliveryCount: number | null
  readonly message: string | null
  /** Not in Kafka. The offset means nothing in a recreated topic, which has another id. */
  readonly topicId: string | null
  /** A StreamBus extension: how many dead-letter topics the record has passed through before this one. */
  readonly hops: number
}

export function deadLetterHeaders(origin: DeadLetterOrigin): RecordHeader[] {
  const fields = {
    topic: origin.topic,
    partition: origin.partition,
    offset: origin.offset,
    group: origin.group,
    'delivery.count': origin.deliveryCount,
    message: origin.message,
    'topic.id': origin.topicId,
    hops: origin.hops === 0 ? null : origin.hops
  }
  return Object.entries(fields).flatMap(([name, value]) =>
    value === null ? [] : [{ key: PREFIX + name, value: Buffer.from(String(value)) }]
  )
}

/** Returns null if the headers are missing. Any producer can forge them, so the result must not be trusted. */
export function readDeadLetterOrigin(headers: readonly RecordHeader[]): DeadLetterOrigin | null {
  const text = (name: string): string | null =>
    headers.findLast(({ key }) => key === PREFIX + name)?.value?.toString() ?? null
  const number = (name: string): number | null => (DECIMAL.test(text(name) ?? '') ? Number(text(name)) : null)
  const [topic, partition, offset, group] = [text('topic'), number('partition'), number('offset'), text('group')]
  if (topic === null || partition === null || offset === null || group === null) return null
  const details = { deliveryCount: number('delivery.count'), message: text('message'), topicId: text('topic.id') }
  return { topic, partition, offset, group, ...details, hops: number('hops') ?? 0 }
}

export function withoutDeadLetterHeaders(headers: readonly RecordHeader[]): RecordHeader[] {
  return headers.filter(({ key }) => !key.startsWith(PREFIX))
}
