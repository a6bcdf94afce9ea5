// Connects the Kafka requests that change something to the cluster's history, and offset resets to the audit log too.
import { BrokerCalls, fromLeaders } from '../../cluster-view/broker-calls.ts'
import { isLoggableSetting } from '../../config/describe.ts'
import { describeSettings } from '../../handlers/config-catalogue.ts'
import type { RequestContext } from '../../handlers/handler.ts'
import type { RequestReporter } from '../../net/pipeline/request-reporter.ts'
import { AUDITED_APIS } from '../../observability/audit/audited-changes.ts'
import type { CurrentValues } from '../../observability/audit/change-describer.ts'
import { offsetDetail } from '../../observability/audit/group-changes.ts'
import { type OffsetReset, OffsetResets } from '../../observability/audit/offset-resets.ts'
import { type ChangeEventOptions, changeEventReporter } from '../../observability/history/change-events.ts'
import { kafkaClient } from '../../observability/history/identities.ts'
import { combineReporters } from '../../observability/watch-requests.ts'
import type { PartitionId } from '../../partition-access/backlog/backlog.ts'
import { metadataLevelOf } from '../../rpc/table.ts'
import type { BrokerContext } from './context.ts'
import type { RunningSubsystems } from './running.ts'

const RPC_TIMEOUT_MS = 3_000
const RESET_APIS: readonly string[] = ['OffsetCommit', 'LeaveGroup']

interface FetchServices {
  /** For each partition, whether a client with this id has recently fetched it here; null if that is unknown. */
  hasFetched(clientId: string, partitions: readonly PartitionId[]): Promise<readonly (boolean | null)[]>
}

export function fetchServices({ partitions, lag }: Pick<RunningSubsystems, 'partitions' | 'lag'>): FetchServices {
  return {
    hasFetched: async (clientId, ids) =>
      ids.map(({ topic, partition }) => {
        const replica = partitions.find(topic, partition)
        return replica === undefined ? null : lag.local.fetchPositions.hasFetched(replica, clientId)
      })
  }
}

/** Adds administrative requests and offset resets to `reporter`. Other requests cost two array lookups. */
export function withChangeReporter(
  reporter: RequestReporter,
  context: BrokerContext,
  running: RunningSubsystems,
  apis: ChangeEventOptions['apis']
): RequestReporter {
  const changes = changeReporter(context, running, apis)
  const isWatched = new Uint8Array(Math.max(...apis.map(({ key }) => key)) + 1)
  for (const { key, name } of apis) isWatched[key] = Number(AUDITED_APIS.has(name) || RESET_APIS.includes(name))
  return {
    ...combineReporters(reporter, changes),
    started(track, request) {
      reporter.started(track, request)
      if (isWatched[track.apiKey] === 1) changes.started(track, request)
    },
    finished(track, response) {
      reporter.finished(track, response)
      if (isWatched[track.apiKey] === 1) changes.finished(track, response)
    },
    sent: (track, flushedMs, sentMs) => reporter.sent(track, flushedMs, sentMs)
  }
}

function changeReporter(
  context: BrokerContext,
  running: RunningSubsystems,
  apis: ChangeEventOptions['apis']
): RequestReporter {
  const { nodeId, clock, log, repeated, addEvent: add } = context
  const { image } = running.controller
  const current = currentValues(running, nodeId)
  const local = fetchServices(running)
  const calls = new BrokerCalls({ nodeId, clock, local, others: running.peers, timeoutMs: RPC_TIMEOUT_MS })
  const findGroup = (id: string) => running.coordinators.groups.runtime.shardOf(id)?.find(id)
  const resets = new OffsetResets({
    clock,
    image,
    offsets: groupId => current.offsets(groupId),
    hasHadMembers(groupId) {
      const group = findGroup(groupId)
      return group !== undefined && (group.type !== 'classic' || group.protocolTypeName !== '')
    },
    classicMember(groupId, memberId) {
      const group = findGroup(groupId)
      return group?.type === 'classic' ? group.members.get(memberId) : undefined
    },
    hasFetched: (clientId, ids) => fromLeaders(image, ids, (id, page) => calls.call(id, 'hasFetched', clientId, page)),
    onReset: reset => recordReset(context, reset),
    onError(err) {
      const fields = { event: 'history_failed', err }
      repeated.remind('offset reset', { log, level: 'error', message: 'failed to record an offset reset', fields })
    }
  })
  const changes = changeEventReporter({ apis, add, context: { image, isShown: isLoggableSetting, current } })
  return combineReporters(changes, resets.reporter)
}

function recordReset({ audit, addEvent }: BrokerContext, reset: OffsetReset): void {
  const { groupId, moves, clientId, session, timeMs } = reset
  audit?.offsetsReset(reset)
  addEvent({
    kind: 'offset-reset',
    timeMs,
    subject: { kind: 'group', name: groupId },
    summary: `group ${groupId}: offsets reset`,
    details: moves.map(offsetDetail),
    clients: [kafkaClient(clientId, session)]
  })
}

export function recordAutoCreation(
  { audit, addEvent }: BrokerContext,
  { topic, errorCode }: { readonly topic: string; readonly errorCode: number },
  { session, clientId }: Pick<RequestContext, 'session' | 'clientId'>
): void {
  audit?.autoCreation(topic, errorCode, session, clientId)
  if (errorCode !== 0) return
  const subject = { kind: 'topic', name: topic }
  const clients = [kafkaClient(clientId, session)]
  addEvent({ kind: 'change', subject, summary: `topic ${topic}: auto-created`, clients })
}

function currentValues(
  { configs, coordinators, controller, partitions }: RunningSubsystems,
  nodeId: number
): CurrentValues {
  const { runtime } = coordinators.groups
  return {
    inheritedSettings(resource, name) {
      const topic = resource === 'topic' ? controller.image.topicByName(name) : undefined
      const isKnown = resource === 'broker' ? name === '' || name === String(nodeId) : resource === 'group' || topic
      if (!isKnown) return new Map()
      const rows = topic ? configs.describeTopic(new Map(), topic) : describeSettings(configs, resource, new Map())
      return new Map(rows.map(row => [row.name, row.value]))
    },
    offsets: groupId => runtime.shardOf(groupId)?.retainedOffsets.visible(groupId) ?? new Map(),
    shareStartOffset(groupId, topic, partition) {
      const topicId = controller.image.topicByName(topic)?.id ?? ''
      const offset = runtime.shardOf(groupId)?.share.store.get({ groupId, topicId, partition })?.progress.startOffset
      return offset === undefined || offset < 0 ? null : offset
    },
    metadataLevel: () => metadataLevelOf(controller.image.protocolVersion),
    logStartOffset: (topic, partition) => partitions.find(topic, partition)?.log.logStartOffset ?? null
  }
}
