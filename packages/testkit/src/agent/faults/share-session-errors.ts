// Injects a partition error into ShareFetch and ShareAcknowledge without putting the share session out of step.
import { type AnyApi, shareAcknowledgeApi, shareFetchApi } from '@streambus/protocol'
import { entriesAt, type Struct } from './api-shapes.ts'

export function hasShareSession(api: AnyApi): boolean {
  return api === shareFetchApi || api === shareAcknowledgeApi
}

/**
 * What the handler gets instead of the request: it advances the session's epoch and adds all partitions to the session,
 * but acknowledges nothing of the rejected topics and acquires no records.
 */
export function withoutEffect(request: Struct, isRejected: (topic: unknown) => boolean): Struct {
  const topics = mapPartitions(request, 'topics', (partition, topic) =>
    isRejected(topic) ? { ...partition, acknowledgementBatches: [] } : partition
  )
  return { ...request, topics, maxWaitMs: 0, maxRecords: 0 }
}

/** ShareFetch reports the result of acknowledgements in fields of their own. ShareAcknowledge has no such fields. */
export function withAcknowledgeErrors(rejected: Struct): Struct {
  const responses = mapPartitions(rejected, 'responses', partition => {
    const { errorCode, errorMessage } = partition
    return { ...partition, acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage }
  })
  return { ...rejected, responses }
}

function mapPartitions(message: Struct, list: string, change: (partition: Struct, topic: Struct) => Struct): Struct[] {
  return (entriesAt(message, [list]) as Struct[]).map(topic => {
    const partitions = (entriesAt(topic, ['partitions']) as Struct[]).map(partition => change(partition, topic))
    return { ...topic, partitions }
  })
}
