// Handles DescribeProducers v0: shows the producers that partitions know, and where their open transactions begin.
// Every replica responds from its own log, because `kafka-transactions find-hanging --broker-id` asks followers too.
import { describeProducersApi, Errors } from '@streambus/protocol'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapSequentially } from './time-slicing.ts'

type PartitionResponse = ResponseOf<typeof describeProducersApi>['topics'][number]['partitions'][number]

export function describeProducersHandler(
  services: Services<'clock' | 'partitions'>
): HandlerOf<typeof describeProducersApi> {
  const { clock } = services
  return handler(describeProducersApi, async (request, { apiVersion, access }) => {
    const topics = await mapSequentially(clock, request.topics, async ({ name, partitionIndexes }) => {
      const isAllowed = access.isAllowed('READ', 'TOPIC', name)
      const describeIfAllowed = (index: number) =>
        isAllowed ? describePartition(services, name, index) : unauthorizedResponse(index)
      return { name, partitions: await mapSequentially(clock, partitionIndexes, describeIfAllowed) }
    })
    return encodeSliced(clock, describeProducersApi, apiVersion, { throttleTimeMs: 0, topics })
  })
}

function unauthorizedResponse(partitionIndex: number): PartitionResponse {
  return { partitionIndex, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code, activeProducers: [] }
}

async function describePartition(
  { clock, partitions }: Services<'clock' | 'partitions'>,
  topic: string,
  partitionIndex: number
): Promise<PartitionResponse> {
  const leader = partitions.leader(topic, partitionIndex)
  const follower = leader === 'NOT_LEADER_OR_FOLLOWER' ? partitions.find(topic, partitionIndex) : undefined
  const replica = typeof leader === 'string' ? (follower ?? leader) : leader.replica
  if (typeof replica === 'string') return { partitionIndex, errorCode: Errors[replica].code, activeProducers: [] }
  const activeProducers = await mapSequentially(clock, replica.log.activeProducers(), producer => ({
    producerId: producer.producerId,
    producerEpoch: producer.epoch,
    lastSequence: producer.lastSequence,
    lastTimestamp: producer.lastTimestampMs,
    coordinatorEpoch: producer.coordinatorEpoch,
    currentTxnStartOffset: producer.txnFirstOffset
  }))
  return { partitionIndex, errorCode: Errors.NONE.code, activeProducers }
}
