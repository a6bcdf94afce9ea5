// Finds the setting that a rejected request has run into, and the part of an error message that a finding may quote.

import { formatCount, formatDuration } from '@streambus/base/format'
import type { ClientLimit, ClientSymptom } from '@streambus/diagnosis'
import type { ErrorName } from '@streambus/protocol'
import type { ConfigValues } from '../../config/schema.ts'
import type { QuotaLimit } from '../../security/quota/quota-table.ts'
import { clientText } from '../logs/log.ts'

/** The errors whose message a finding may quote. Other messages may name a resource that the ACLs should hide. */
const QUOTABLE: ReadonlySet<string> = new Set([
  'CORRUPT_MESSAGE',
  'GROUP_MAX_SIZE_REACHED',
  'INVALID_PARTITIONS',
  'INVALID_RECORD',
  'INVALID_REPLICATION_FACTOR',
  'INVALID_REQUIRED_ACKS',
  'INVALID_TIMESTAMP',
  'KAFKA_STORAGE_ERROR',
  'MESSAGE_TOO_LARGE',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'POLICY_VIOLATION',
  'RECORD_LIST_TOO_LARGE',
  'UNSUPPORTED_ASSIGNOR',
  'UNSUPPORTED_COMPRESSION_TYPE'
] satisfies ErrorName[])

/** What follows this in a message is the result of schema validation, which may quote the record. */
const RECORD_DETAILS = /(?<=the topic requires|could not be validated)[;:].*/s

export interface Rejection {
  /** The name of a Kafka error, or the reason for a closed connection. */
  readonly error: string
  readonly api: string
  readonly message: string
  /** The session timeout or the transaction timeout that the request asked for. */
  readonly timeoutMs: number
  /** The settings that the topic overrides. */
  readonly topicConfigs: ReadonlyMap<string, string> | undefined
  readonly settings: Partial<ConfigValues>
  readonly wallMs: number
}

export function reasonOf(rejection: Rejection): Pick<ClientSymptom, 'limit' | 'message'> {
  const { error, api, message } = rejection
  const limit = limitOf(rejection)
  if (limit !== undefined) return { limit }
  // A queue's errors may be about its dead-letter topic.
  const isQuotable =
    message !== '' && QUOTABLE.has(error) && !/ShareFetch|ShareAcknowledge|ControlJob|DeadJobs/.test(api)
  return isQuotable ? { message: clientText(message.replace(RECORD_DETAILS, '')) } : {}
}

function limitOf(rejection: Rejection): ClientLimit | undefined {
  const { error, api, message, timeoutMs, topicConfigs, settings, wallMs } = rejection
  const ofBroker = (actual: string, setting: keyof ConfigValues): ClientLimit | undefined =>
    settings[setting] === undefined
      ? undefined
      : { actual, setting, owner: 'the broker', value: String(settings[setting]) }
  const ofTopic = (actual: string, setting: string, inherited: keyof ConfigValues): ClientLimit | undefined => {
    const value = topicConfigs?.get(setting)
    return value === undefined ? ofBroker(actual, inherited) : { actual, setting, owner: 'the topic', value }
  }
  const size = `${formatCount(Number(/\d+/.exec(message)?.[0]))} bytes`
  switch (error) {
    case 'frame-size':
      return message.includes('length -') ? undefined : ofBroker(`The request has ${size}`, 'socket.request.max.bytes')
    case 'MESSAGE_TOO_LARGE':
      if (message.includes('decompress'))
        return ofBroker('The batch decompresses to more', 'message.max.unpacked.bytes')
      if (!/^(the|a) batch .*max\.message\.bytes/.test(message)) return undefined
      return ofTopic(`The batch has ${size}`, 'max.message.bytes', 'message.max.bytes')
    case 'RECORD_LIST_TOO_LARGE':
      if (!message.includes('segment.bytes')) return undefined
      return ofTopic(`The batch has ${size}`, 'segment.bytes', 'log.segment.bytes')
    case 'INVALID_RECORD':
      if (!message.includes('a compacted topic needs a key')) return undefined
      return ofTopic('A record has no key', 'cleanup.policy', 'log.cleanup.policy')
    case 'INVALID_TIMESTAMP': {
      const aheadMs = Number(/timestamp (-?\d+) is outside/.exec(message)?.[1]) - wallMs
      if (Number.isNaN(aheadMs)) return undefined
      const [side, direction] = aheadMs > 0 ? (['after', 'ahead of'] as const) : (['before', 'behind'] as const)
      const actual = `A record's timestamp is ${formatDuration(Math.abs(aheadMs))} ${direction} the broker's clock`
      return ofTopic(actual, `message.timestamp.${side}.max.ms`, `log.message.timestamp.${side}.max.ms`)
    }
    case 'INVALID_SESSION_TIMEOUT': {
      const side = timeoutMs < (settings['group.min.session.timeout.ms'] ?? 0) ? 'min' : 'max'
      return ofBroker(`Its session.timeout.ms is ${timeoutMs}`, `group.${side}.session.timeout.ms`)
    }
    case 'INVALID_TRANSACTION_TIMEOUT':
      if (timeoutMs <= 0) return undefined
      return ofBroker(`Its transaction.timeout.ms is ${timeoutMs}`, 'transaction.max.timeout.ms')
    case 'OFFSET_METADATA_TOO_LARGE':
      return ofBroker('It commits longer metadata', 'offset.metadata.max.bytes')
    case 'GROUP_MAX_SIZE_REACHED':
      // Only JoinGroup has no error message to quote. If group.max.size is unlimited, another limit was reached.
      if (api !== 'JoinGroup' || settings['group.max.size'] === 2 ** 31 - 1) return undefined
      return ofBroker('The group would have more members', 'group.max.size')
    default:
      return undefined
  }
}

export function quotaLimit(setting: string, { limit, entity: { user, clientId } }: QuotaLimit): ClientLimit {
  const part = (noun: string, name: string | null | undefined): string[] =>
    name === undefined ? [] : [name === null ? `each ${noun}` : `${noun} ${clientText(name)}`]
  const owner = [...part('user', user), ...part('client id', clientId)].join(' with ')
  const actual = clientId === undefined ? "Its user's clients together try to use more" : 'It tries to use more'
  return { actual, setting, owner, value: `${limit} on each broker` }
}
