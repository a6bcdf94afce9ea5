// Describes the changes of topics and their partitions.
import { detail, type EventDetail } from '@streambus/diagnosis/history'
import {
  alterPartitionReassignmentsApi,
  alterReplicaLogDirsApi,
  applyReplicaPlanApi,
  beginTopicRestoreApi,
  createPartitionsApi,
  createTopicsApi,
  deleteRecordsApi,
  deleteTopicsApi,
  electLeadersApi,
  endTopicRestoreApi,
  purgeTopicApi,
  undeleteTopicApi,
  writeTxnMarkersApi,
  ZERO_UUID
} from '@streambus/protocol'
import {
  type AuditedApi,
  auditedApi,
  type ChangeFacts,
  type ChangeResult,
  changed,
  factsOf,
  partitionResults
} from './change-describer.ts'
import { configText, settingDetail } from './config-changes.ts'

function ofTopic(name: string, action: string, ...details: EventDetail[]): ChangeFacts {
  return factsOf('topic', name, action, ...details)
}

export const TOPIC_CHANGES: readonly AuditedApi[] = [
  auditedApi(
    createTopicsApi,
    function* ({ topics }, context) {
      for (const { name, numPartitions, assignments, configs } of topics) {
        const count = assignments.length > 0 ? assignments.length : numPartitions
        const action = `created${count > 0 ? ` with ${count} ${count === 1 ? 'partition' : 'partitions'}` : ''}`
        yield [name, `topic ${name}: ${action}`, ofTopic(name, action)]
        for (const config of configs) {
          const facts = ofTopic(name, action, settingDetail(config.name, [null, config.value], context))
          yield [name, `topic ${name}: ${configText(config, context)}`, { ...facts, isConfig: true }]
        }
      }
    },
    ({ topics }) => topics.map(({ name, errorCode }) => [name, errorCode])
  ),
  auditedApi(
    deleteTopicsApi,
    function* ({ topics, topicNames }, { image }) {
      for (const name of topicNames) yield [name, `topic ${name}: deleted`, ofTopic(name, 'deleted')]
      for (const { name, topicId } of topics) {
        const topicName = name ?? image.topicById(topicId)?.name ?? `with the id ${topicId}`
        yield [name ?? topicId, `topic ${topicName}: deleted`, ofTopic(topicName, 'deleted')]
      }
    },
    ({ responses }) =>
      responses.flatMap(({ name, topicId, errorCode }): ChangeResult[] => [
        [name ?? '', errorCode],
        [topicId === ZERO_UUID ? '' : topicId, errorCode]
      ])
  ),
  auditedApi(
    createPartitionsApi,
    function* ({ topics }, { image }) {
      for (const { name, count } of topics) {
        const counts = changed('partitions', image.topicByName(name)?.partitions.length, count)
        yield [name, `topic ${name}: ${count} partitions`, ofTopic(name, 'partitions added', counts)]
      }
    },
    ({ results }) => results.map(({ name, errorCode }) => [name, errorCode])
  ),
  auditedApi(
    deleteRecordsApi,
    function* ({ topics }, { current }) {
      for (const { name, partitions } of topics) {
        for (const { partitionIndex: index, offset } of partitions) {
          const records = offset < 0 ? 'all records' : `records before offset ${offset}`
          const oldOffset = current?.logStartOffset(name, index) ?? null
          const offsets = changed(`start of ${name}-${index}`, oldOffset, offset < 0 ? 'the high watermark' : offset)
          // Kafka Streams keeps deleting the processed records of its repartition topics.
          const isRoutine = name.endsWith('-repartition') || (offset >= 0 && offset <= (oldOffset ?? -1))
          const facts = isRoutine ? undefined : ofTopic(name, 'records deleted', offsets)
          yield [`${name}-${index}`, `${name}-${index}: ${records} deleted`, facts]
        }
      }
    },
    ({ topics }) => partitionResults(topics)
  ),
  ...[alterPartitionReassignmentsApi, applyReplicaPlanApi].map(api =>
    auditedApi(
      api,
      function* ({ topics }, { image }) {
        for (const { name, partitions } of topics) {
          for (const { partitionIndex: index, replicas } of partitions) {
            const partition = `${name}-${index}`
            const oldIds = image.topicByName(name)?.partitions[index]?.replicas.join(', ')
            const facts =
              replicas === null
                ? ofTopic(name, 'reassignment cancelled', detail(partition))
                : ofTopic(name, 'replicas reassigned', changed(partition, oldIds, replicas.join(', ')))
            const change = replicas === null ? facts.action : `reassigned to brokers ${replicas.join(', ')}`
            yield [partition, `${partition}: ${change}`, facts]
          }
        }
      },
      ({ responses }) => partitionResults(responses)
    )
  ),
  auditedApi(
    alterReplicaLogDirsApi,
    function* ({ dirs }) {
      for (const { path, topics } of dirs) {
        for (const { name, partitions } of topics) {
          for (const index of partitions) {
            // Only a caller who may describe the cluster may see its paths.
            const line = { ...changed(`${name}-${index}`, null, path), about: { kind: 'cluster', name: '' } }
            const facts = ofTopic(name, 'replicas moved to another log directory', line)
            yield [`${name}-${index}`, `${name}-${index}: moved to log directory ${path}`, facts]
          }
        }
      }
    },
    ({ results }) => partitionResults(results.map(({ topicName: name, partitions }) => ({ name, partitions })))
  ),
  auditedApi(
    electLeadersApi,
    function* ({ electionType, topicPartitions }, { image }) {
      const election = electionType === 1 ? 'unclean leader election' : 'preferred leader election'
      if (topicPartitions === null) yield [-1, `every partition: ${election}`, factsOf('cluster', '', election)]
      for (const { topic, partitions } of topicPartitions ?? []) {
        for (const index of partitions) {
          const leader = image.topicByName(topic)?.partitions[index]?.leader ?? -1
          const line = detail(`${topic}-${index} ${leader < 0 ? 'had no leader' : `was led by broker ${leader}`}`)
          yield [`${topic}-${index}`, `${topic}-${index}: ${election}`, ofTopic(topic, election, line)]
        }
      }
    },
    function* ({ replicaElectionResults }) {
      for (const { topic, partitionResult } of replicaElectionResults) {
        for (const { partitionId, errorCode } of partitionResult) yield [`${topic}-${partitionId}`, errorCode]
      }
    }
  ),
  auditedApi(
    writeTxnMarkersApi,
    function* ({ markers }) {
      for (const { producerId, transactionResult, topics } of markers) {
        const action = `transaction of producer ${producerId} ${transactionResult ? 'committed' : 'aborted'}`
        for (const { name, partitionIndexes } of topics) {
          for (const index of partitionIndexes) {
            const partition = `${name}-${index}`
            yield [`${producerId} ${partition}`, `${partition}: ${action}`, ofTopic(name, action, detail(partition))]
          }
        }
      }
    },
    function* ({ markers }) {
      for (const { producerId, topics } of markers) {
        for (const [partition, errorCode] of partitionResults(topics)) yield [`${producerId} ${partition}`, errorCode]
      }
    }
  ),
  auditedApi(beginTopicRestoreApi, ({ name, restoreId }) => [
    [name, `topic ${name}: restore begun, from ${restoreId}`, ofTopic(name, 'restore begun')]
  ]),
  auditedApi(endTopicRestoreApi, ({ topics, cancel }, { image }) =>
    topics.map(({ topicId }) => {
      const name = image.topicById(topicId)?.name ?? topicId
      const action = `restore ${cancel ? 'cancelled' : 'completed'}`
      return [topicId, `topic ${name}: ${action}`, ofTopic(name, action)]
    })
  ),
  auditedApi(undeleteTopicApi, ({ name, topicId, newName, replacedId }) => {
    const replacement = replacedId === ZERO_UUID ? '' : `, replacing ${replacedId}`
    const names = newName === name ? [] : [{ ...changed('name', name, newName), about: { kind: 'topic', name } }]
    const facts = ofTopic(newName, `undeleted${replacement}`, ...names)
    return [[0, `topic ${name} (${topicId}): undeleted as ${newName}${replacement}`, facts]]
  }),
  auditedApi(purgeTopicApi, ({ name, topicId }) => [
    [0, `deleted topic ${name} (${topicId}): purged`, ofTopic(name, 'purged after its deletion')]
  ])
]
