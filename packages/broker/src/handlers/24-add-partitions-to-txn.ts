// Handles AddPartitionsToTxn v0–3: a producer names the partitions that its transaction will write to. v2:
// PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH. Later versions are for brokers.
import { addPartitionsToTxnApi, type ErrorName, Errors } from '@streambus/protocol'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import type { Access } from '../security/access.ts'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, pipelinedHandler } from './handler.ts'
import type { Services } from './services.ts'

const FENCED_VERSION = 2

/** All partitions are added, or none. */
export function addPartitionsToTxnHandler(
  services: Services<'transactions' | 'image'>
): HandlerOf<typeof addPartitionsToTxnApi> {
  const { transactions, image } = services
  const partitionError = (access: Access, topic: string, index: number): ErrorName => {
    if (INTERNAL_TOPICS.has(topic) || !access.isAllowed('WRITE', 'TOPIC', topic)) return 'TOPIC_AUTHORIZATION_FAILED'
    return image.topicByName(topic)?.partitions[index] === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'NONE'
  }
  return pipelinedHandler(addPartitionsToTxnApi, async (request, { apiVersion, access }) => {
    const {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: topics
    } = request
    const responseWith = (errorFor: (topic: string, index: number) => ErrorName) => ({
      throttleTimeMs: 0,
      resultsByTopicV3AndBelow: topics.map(({ name, partitions }) => ({
        name,
        resultsByPartition: partitions.map(index => {
          return { partitionIndex: index, partitionErrorCode: Errors[errorFor(name, index)].code }
        })
      }))
    })
    if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
      return responseWith(() => 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
    }
    const errorOf = (topic: string, index: number): ErrorName => partitionError(access, topic, index)
    const hasError = topics.some(({ name, partitions }) => partitions.some(index => errorOf(name, index) !== 'NONE'))
    if (hasError) {
      return responseWith((topic, index) => {
        const error = errorOf(topic, index)
        return error === 'NONE' ? 'OPERATION_NOT_ATTEMPTED' : error
      })
    }
    try {
      const partitions = new Map(topics.map(topic => [topic.name, new Set(topic.partitions)]))
      await transactions.coordinator.addPartitions(
        transactionalId,
        { producerId, producerEpoch },
        { partitions, version: 0 }
      )
      return responseWith(() => 'NONE')
    } catch (error) {
      const errorName = transactionErrorOf(error, { supportsProducerFenced: apiVersion >= FENCED_VERSION })
      return responseWith(() => errorName)
    }
  })
}
