// The text headers that identify a dead letter's source record (KIP-1191).
import { ADDED_HEADER, DELAY_HEADER, ORIGIN_HEADER } from '../share.ts'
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
  /** A StreamBus extension: the source topic's id. It detects a recreated topic, in which the offset is invalid. */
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
  const textHeader = (name: string): string | null => headerText(headers, name)
  const numberHeader = (name: string): number | null =>
    DECIMAL.test(textHeader(name) ?? '') ? Number(textHeader(name)) : null
  const topic = textHeader('topic')
  const partition = numberHeader('partition')
  const offset = numberHeader('offset')
  const group = textHeader('group')
  if (topic === null || partition === null || offset === null || group === null) return null
  const details = {
    deliveryCount: numberHeader('delivery.count'),
    message: textHeader('message'),
    topicId: textHeader('topic.id')
  }
  return { topic, partition, offset, group, ...details, hops: numberHeader('hops') ?? 0 }
}

/** The message and stack of the handler's error. Each is null unless the worker has reported it. */
export interface DeadLetterError {
  readonly error: string | null
  readonly stack: string | null
}

/** Omits the header of an empty text. */
export function deadLetterErrorHeaders(error: { readonly message: string; readonly stack: string }): RecordHeader[] {
  return [
    { key: `${PREFIX}exception.message`, value: Buffer.from(error.message) },
    { key: `${PREFIX}exception.stacktrace`, value: Buffer.from(error.stack) }
  ].filter(({ value }) => value.length > 0)
}

export function readDeadLetterError(headers: readonly RecordHeader[]): DeadLetterError {
  return { error: headerText(headers, 'exception.message'), stack: headerText(headers, 'exception.stacktrace') }
}

function headerText(headers: readonly RecordHeader[], name: string): string | null {
  return headers.findLast(({ key }) => key === PREFIX + name)?.value?.toString() ?? null
}

export function withoutDeadLetterHeaders(headers: readonly RecordHeader[]): RecordHeader[] {
  return headers.filter(({ key }) => !key.startsWith(PREFIX))
}

/** The headers of a dead job's copy: they name the `original`, and have no delay, because the job has waited. */
export function redrivenHeaders(headers: readonly RecordHeader[], original: string): RecordHeader[] {
  const kept = headers.filter(({ key }) => key !== DELAY_HEADER && key !== ADDED_HEADER && key !== ORIGIN_HEADER)
  return [...kept, { key: ORIGIN_HEADER, value: Buffer.from(original) }]
}
