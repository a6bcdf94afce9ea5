// Decides which error responses and closed connections are symptoms of a client's mistake.
import type { SymptomKind } from '@streambus/admin/diagnosis'
import { addJobsApi, type ErrorName, fetchApi, metadataApi, produceApi } from '@streambus/protocol'

const REJECTED_RECORDS: ReadonlySet<ErrorName> = new Set([
  'CORRUPT_MESSAGE',
  'INVALID_RECORD',
  'INVALID_REQUIRED_ACKS',
  'INVALID_TIMESTAMP',
  'INVALID_TOPIC_EXCEPTION',
  'INVALID_TXN_STATE',
  'MESSAGE_TOO_LARGE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'RECORD_LIST_TOO_LARGE',
  'UNKNOWN_PRODUCER_ID',
  'UNSUPPORTED_COMPRESSION_TYPE'
] satisfies ErrorName[])

/** The APIs whose responses match TopicResults. */
const TOPIC_APIS: ReadonlySet<number> = new Set([produceApi.key, fetchApi.key, metadataApi.key])

interface PartitionResult {
  readonly errorCode?: number
  readonly records?: { readonly length: number } | null
}

/** A topic in a Produce, Fetch, ShareFetch or Metadata response. */
export interface TopicResult {
  readonly name?: string | null
  readonly topic?: string
  readonly topicId?: string
  readonly errorCode?: number
  readonly partitions?: readonly PartitionResult[]
  readonly partitionResponses?: readonly PartitionResult[]
}

export interface TopicResults {
  readonly responses?: readonly TopicResult[]
  readonly topics?: readonly TopicResult[]
}

/** Null for an error that the cluster causes, such as those of a failover. */
export function symptomOfError(apiKey: number, error: ErrorName): SymptomKind | null {
  if (error.endsWith('_AUTHORIZATION_FAILED')) return 'authorization-denied'
  if (error === 'PRODUCER_FENCED' || error === 'INVALID_PRODUCER_EPOCH') return 'producer-fenced'
  if (error === 'UNSUPPORTED_SASL_MECHANISM') return 'authentication-failing'
  if (error === 'ILLEGAL_SASL_STATE') return 'wrong-protocol'
  if (error === 'UNKNOWN_TOPIC_OR_PARTITION' && TOPIC_APIS.has(apiKey)) return 'unknown-topic'
  const isWrite = apiKey === produceApi.key || apiKey === addJobsApi.key
  return isWrite && REJECTED_RECORDS.has(error) ? 'records-rejected' : null
}

/** The first topic of the response that has this error. */
export function failedTopic(apiKey: number, response: TopicResults, code: number): TopicResult | undefined {
  if (!TOPIC_APIS.has(apiKey)) return undefined
  const hasError = ({ errorCode }: PartitionResult): boolean => errorCode === code
  return (response.responses ?? response.topics)?.find(
    topic => hasError(topic) || (topic.partitionResponses ?? topic.partitions)?.some(hasError)
  )
}

/** `reason` and `detail` are those of ConnectionEnd. `isKafkaClient` means that the client has sent a valid request. */
export function symptomOfClose(reason: string, detail: string, isKafkaClient: boolean): SymptomKind | null {
  if (reason === 'tls') {
    // TCP and TLS health checks disconnect without a request.
    if (detail.includes('the client disconnected')) return null
    return detail.includes('certificate') ? 'authentication-failing' : 'wrong-protocol'
  }
  if (reason === 'frame-size') return isKafkaClient ? 'records-rejected' : 'wrong-protocol'
  const lacksSasl = reason === 'policy' && detail.includes('security.protocol')
  return lacksSasl || reason === 'malformed' || reason === 'unsupported' ? 'wrong-protocol' : null
}
