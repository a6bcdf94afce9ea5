// Handles WriteTxnMarkers v1–2: ends transactions in single partitions. Clients send it to abort a hanging transaction,
// which its coordinator does not know. v2: whether the marker bumps the producer epoch (KIP-890).

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { DiskError } from '@streambus/base'
import { type ErrorName, Errors, type WriteTxnMarkersRequest, writeTxnMarkersApi } from '@streambus/protocol'
import { AppendError } from '@streambus/storage-log'
import { acceptsProducer } from '../replica/mirrored/read-only.ts'
import type { Replica } from '../replica/replica.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { mapConcurrently } from './time-slicing.ts'

type TopicPartition = Pick<Replica, 'topic' | 'index'>
type Marker = WriteTxnMarkersRequest['markers'][number]

type WriteTxnMarkersServices = Services<'clock' | 'partitions' | 'transactions'>

export function writeTxnMarkersHandler(services: WriteTxnMarkersServices): HandlerOf<typeof writeTxnMarkersApi> {
  return handler(writeTxnMarkersApi, async (request, { access }) => {
    const isAllowed =
      access.wouldAllow('ALTER', 'CLUSTER', CLUSTER_NAME) || access.isAllowed('CLUSTER_ACTION', 'CLUSTER', CLUSTER_NAME)
    const writes = request.markers.flatMap(marker =>
      marker.topics.flatMap(({ name: topic, partitionIndexes }) =>
        partitionIndexes.map(index => ({ marker, partition: { topic, index } }))
      )
    )
    const results = await mapConcurrently(services.clock, writes, async ({ marker, partition }) => {
      const error = isAllowed ? await write(services, marker, partition) : 'CLUSTER_AUTHORIZATION_FAILED'
      return { ...partition, producerId: marker.producerId, error }
    })
    return { markers: byProducer(results) }
  })
}

async function write(
  { clock, partitions, transactions }: WriteTxnMarkersServices,
  marker: Marker,
  partition: TopicPartition
): Promise<ErrorName> {
  const { producerId, producerEpoch, transactionResult: isCommit, coordinatorEpoch } = marker
  if (producerId < 0 || producerEpoch < 0) return 'INVALID_REQUEST'
  const leader = partitions.leader(partition.topic, partition.index)
  if (typeof leader === 'string') return leader
  if (!acceptsProducer(leader.replica, producerId)) return 'POLICY_VIOLATION'
  try {
    const producer = { producerId, producerEpoch, endsEpoch: marker.transactionVersion >= 2 }
    await transactions.markers.end(partition, { ...producer, isCommit, coordinatorEpoch, timestamp: clock.wallMs() })
    return 'NONE'
  } catch (error) {
    if (error instanceof DiskError) return 'KAFKA_STORAGE_ERROR'
    if (error instanceof AppendError || error instanceof CoordinatorError) return error.errorName
    throw error
  }
}

/** Groups the results by producer, as Kafka does, because clients look up their entry by producer id. */
function byProducer(
  results: readonly (TopicPartition & { readonly producerId: number; readonly error: ErrorName })[]
): ResponseOf<typeof writeTxnMarkersApi>['markers'] {
  const producers = new Map<number, Map<string, Map<number, ErrorName>>>()
  for (const { producerId, topic, index, error } of results) {
    const topics = producers.get(producerId) ?? new Map<string, Map<number, ErrorName>>()
    producers.set(producerId, topics.set(topic, (topics.get(topic) ?? new Map<number, ErrorName>()).set(index, error)))
  }
  return Array.from(producers, ([producerId, topics]) => ({
    producerId,
    topics: Array.from(topics, ([name, errors]) => ({
      name,
      partitions: Array.from(errors, ([partitionIndex, error]) => ({ partitionIndex, errorCode: Errors[error].code }))
    }))
  }))
}
