// Groups per-partition results by topic for a response, with their error codes and messages.
import { type ErrorName, Errors } from '@streambus/protocol'

export interface PartitionAnswer {
  readonly errorCode: number
  /** Null when all is well. */
  readonly errorMessage: string | null
}

/** Partitions of a topic that does not exist have no topic id to ask for. */
export function answerOf(error: ErrorName = 'UNKNOWN_SERVER_ERROR'): PartitionAnswer {
  const { code, message } = Errors[error === 'UNKNOWN_TOPIC_ID' ? 'UNKNOWN_TOPIC_OR_PARTITION' : error]
  return { errorCode: code, errorMessage: error === 'NONE' ? null : message }
}

/** Topics in the order in which they come first. */
export function byTopic<T>(items: readonly { readonly topic: string; readonly answer: T }[]): [string, T[]][] {
  const topics = new Map<string, T[]>()
  for (const { topic, answer } of items) {
    const answers = topics.get(topic)
    if (answers === undefined) topics.set(topic, [answer])
    else answers.push(answer)
  }
  return [...topics]
}
