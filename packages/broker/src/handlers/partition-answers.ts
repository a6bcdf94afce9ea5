// Groups per-partition results by topic for a response, with their error codes and messages.
import { type ErrorName, Errors } from '@streambus/protocol'

export interface PartitionResponse {
  readonly errorCode: number
  /** Null when all is well. */
  readonly errorMessage: string | null
}

/** Converts the controller's result for a partition. The client sent a topic name, so it expects no topic id error. */
export function partitionErrorFields(error: ErrorName = 'UNKNOWN_SERVER_ERROR'): PartitionResponse {
  const { code, message } = Errors[error === 'UNKNOWN_TOPIC_ID' ? 'UNKNOWN_TOPIC_OR_PARTITION' : error]
  return { errorCode: code, errorMessage: error === 'NONE' ? null : message }
}

/** Groups partition responses by topic, in the order of each topic's first appearance. */
export function byTopic<T>(items: readonly { readonly topic: string; readonly response: T }[]): [string, T[]][] {
  const topics = new Map<string, T[]>()
  for (const { topic, response } of items) {
    const responses = topics.get(topic)
    if (responses === undefined) topics.set(topic, [response])
    else responses.push(response)
  }
  return [...topics]
}
