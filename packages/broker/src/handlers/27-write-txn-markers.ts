// Handles WriteTxnMarkers v1–2: ends transactions in single partitions. Clients send it to end one that hangs, because
// its coordinator does not know it. v2: whether the marker has an epoch of its own (KIP-890).
import type { Clock } from '@streambus/base'
import { DiskError } from '@streambus/base'
import {
  type ErrorName,
  Errors,
  type Input,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
  writeTxnMarkersApi
} from '@streambus/protocol'
import { AppendRefused } from '@streambus/storage-log'
import type { MarkerWriter } from '../coordinator/transaction/marker-writer.ts'
import type { PartitionSet } from '../replica/replica-manager.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { Handler } from './handler.ts'
import { eachInTurns } from './one-by-one.ts'

type Marker = WriteTxnMarkersRequest['markers'][number]

export interface WriteTxnMarkersDependencies {
  readonly clock: Clock
  readonly partitions: Pick<PartitionSet, 'leader'>
  readonly markers: Pick<MarkerWriter, 'end'>
}

interface Place {
  readonly topic: string
  readonly index: number
}

export function writeTxnMarkersHandler(
  dependencies: WriteTxnMarkersDependencies
): Handler<WriteTxnMarkersRequest, WriteTxnMarkersResponse> {
  return {
    api: writeTxnMarkersApi,
    async handle(request, { access }) {
      const isAllowed =
        access.wouldAllow('ALTER', 'CLUSTER', CLUSTER_NAME) ||
        access.isAllowed('CLUSTER_ACTION', 'CLUSTER', CLUSTER_NAME)
      const wanted = request.markers.flatMap(marker =>
        marker.topics.flatMap(({ name: topic, partitionIndexes }) =>
          partitionIndexes.map(index => ({ marker, place: { topic, index } }))
        )
      )
      const answers = await eachInTurns(dependencies.clock, wanted, async ({ marker, place }) => {
        const error = isAllowed ? await write(dependencies, marker, place) : 'CLUSTER_AUTHORIZATION_FAILED'
        return { ...place, producerId: marker.producerId, error }
      })
      return { markers: byProducer(answers) }
    }
  }
}

async function write(
  { clock, partitions, markers }: WriteTxnMarkersDependencies,
  marker: Marker,
  place: Place
): Promise<ErrorName> {
  const { producerId, producerEpoch, transactionResult: isCommit, coordinatorEpoch } = marker
  if (producerId < 0 || producerEpoch < 0) return 'INVALID_REQUEST'
  const leader = partitions.leader(place.topic, place.index)
  if (typeof leader === 'string') return leader
  try {
    const producer = { producerId, producerEpoch, endsEpoch: marker.transactionVersion >= 2 }
    await markers.end(place, { ...producer, isCommit, coordinatorEpoch, timestamp: clock.wallMs() })
    return 'NONE'
  } catch (error) {
    if (error instanceof DiskError) return 'KAFKA_STORAGE_ERROR'
    if (error instanceof AppendRefused || error instanceof CoordinatorError) return error.errorName
    throw error
  }
}

/** One entry for each producer, as in Kafka: clients look it up by the id. */
function byProducer(
  answers: readonly (Place & { readonly producerId: number; readonly error: ErrorName })[]
): Input<WriteTxnMarkersResponse>['markers'] {
  const producers = new Map<number, Map<string, Map<number, ErrorName>>>()
  for (const { producerId, topic, index, error } of answers) {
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
