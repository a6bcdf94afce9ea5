// Sends the console's group changes and transaction aborts to the responsible coordinator or partition leader.
import { abortProblem, type CommitOffsets, type GroupOffset, resetProblem } from '@streambus/admin/changes'
import type { AbortTarget } from '@streambus/console'
import type { JobSpan } from '@streambus/protocol'
import type { Commands } from '../../controller/controller.ts'
import type { Coordinators } from '../../coordinator/coordinators.ts'
import { leaderOf, WRITE_LEADERLESS_MS, WRITE_TIMEOUT_MS } from '../../partition-access/cluster-access.ts'
import { asOutcome, DataAccessError, type Outcome } from '../../partition-access/partition-access.ts'
import type { PeerCall } from '../../partition-access/peer-access.ts'
import type { Router } from '../../partition-access/router.ts'
import type { RpcResponse } from '../../rpc/table.ts'
import type { HttpAccess } from '../../security/acl/http-access.ts'

export const NOT_RUNNING = 'The broker is starting or shutting down: try again.'
export const DELETION_UNCONFIRMED = 'The deletion is not confirmed and may have taken effect'

export interface CoordinatorParts {
  readonly coordinators: Pick<Coordinators, 'groups' | 'transactions'>
  readonly data: { readonly router: Router; readonly broker: (brokerId: number) => PeerCall }
}

interface RoutedOutcome<T> {
  readonly outcome: Outcome<T>
  /** Whether any attempt may have taken effect although it got no response. */
  readonly wasUncertain: boolean
}

type ResetResult = RpcResponse<'resetOffsets'>[number]

/** Sends a request to the broker that `locate` returns, and retries after a failover. */
async function sendToBroker<T>(
  { router, broker }: CoordinatorParts['data'],
  locate: () => Outcome<number>,
  send: (call: PeerCall) => Promise<T>
): Promise<RoutedOutcome<T>> {
  let wasUncertain = false
  const attempt = (brokerId: number): Promise<T> =>
    send(broker(brokerId)).catch((error: unknown) => {
      wasUncertain ||= asOutcome(error).isUncertain
      throw error
    })
  const route = { locate, timeoutMs: WRITE_TIMEOUT_MS, leaderlessMs: WRITE_LEADERLESS_MS }
  const outcome = await router.one(route, attempt).catch(asOutcome)
  return { outcome, wasUncertain: wasUncertain || (outcome instanceof DataAccessError && outcome.isUncertain) }
}

function coordinatorOf(topic: Coordinators['groups']['topic'], key: string): () => Outcome<number> {
  return () => {
    const brokerId = topic.coordinatorOf(key)
    if (brokerId >= 0) return brokerId
    return new DataAccessError('LEADER_NOT_AVAILABLE', `its partition of ${topic.name} has no leader`)
  }
}

/** As on the Kafka port, groups and topics that the caller may not describe are treated as nonexistent. */
export async function committedOffsets(
  broker: CoordinatorParts | null,
  groupId: string,
  access: HttpAccess | undefined
): Promise<readonly GroupOffset[] | string | null> {
  if (broker === null) return NOT_RUNNING
  const { topic } = broker.coordinators.groups
  if (topic.partitionCount === 0 || access?.wouldAllow('DESCRIBE', 'GROUP', groupId) === false) return null
  const { outcome } = await sendToBroker(broker.data, coordinatorOf(topic, groupId), call =>
    call('committedOffsets', [groupId])
  )
  if (outcome instanceof DataAccessError) return `The group's coordinator is unavailable: ${outcome.message}.`
  return outcome?.filter(each => access?.wouldAllow('DESCRIBE', 'TOPIC', each.topic) ?? true) ?? null
}

/** Has a queue record the dead jobs whose copies are in the span as retried. Rejects with DataAccessError. */
export async function markRetriedJobs(
  broker: CoordinatorParts,
  queue: { readonly groupId: string; readonly topic: string; readonly topicId: string },
  span: JobSpan
): Promise<void> {
  const { topic } = broker.coordinators.groups
  for (let next: number | null = span.fromOffset; next !== null && topic.partitionCount > 0;) {
    const rest: JobSpan = { ...span, fromOffset: next }
    const locate = coordinatorOf(topic, queue.groupId)
    const { outcome } = await sendToBroker(broker.data, locate, call => call('markRetriedJobs', [queue, rest]))
    if (outcome instanceof DataAccessError) throw outcome
    next = outcome
  }
}

/** Resolves with an error message, or null, for each offset. */
export async function commitOffsets(
  broker: CoordinatorParts | null,
  groupId: string,
  offsets: Parameters<CommitOffsets>[1]
): Promise<readonly (string | null)[]> {
  if (broker === null) return offsets.map(() => NOT_RUNNING)
  const locate = coordinatorOf(broker.coordinators.groups.topic, groupId)
  const { outcome, wasUncertain } = await sendToBroker(broker.data, locate, call =>
    call('resetOffsets', [groupId, offsets])
  )
  return offsets.map((reset, index) => {
    const result = outcome instanceof DataAccessError ? outcome : (outcome[index] as ResetResult)
    return resetProblem(reset, result, wasUncertain)
  })
}

/** Deletes a group's offsets for a topic, or the whole group for null. Resolves with an error message, or null. */
export async function deleteGroupOffsets(
  broker: CoordinatorParts,
  groupId: string,
  topic: string | null
): Promise<string | null> {
  const locate = coordinatorOf(broker.coordinators.groups.topic, groupId)
  const { outcome, wasUncertain } = await sendToBroker(broker.data, locate, call =>
    call('deleteGroupOffsets', [groupId, topic])
  )
  const errorName = typeof outcome === 'string' ? outcome : outcome.errorName
  if (errorName === 'NONE' || (wasUncertain && errorName === 'GROUP_ID_NOT_FOUND')) return null
  const isInUse = errorName === 'NON_EMPTY_GROUP' || errorName === 'GROUP_SUBSCRIBED_TO_TOPIC'
  const detail = typeof outcome === 'string' ? outcome : outcome.message
  const result = wasUncertain ? DELETION_UNCONFIRMED : 'The deletion failed'
  return `${result}: ${isInUse ? 'stop the consumers that use these offsets first' : detail}.`
}

type BrokerParts = CoordinatorParts & { readonly controller: Pick<Commands, 'image'> }

/** Resolves with an error message, or with null once the abort is decided. */
export async function abortTransaction(broker: BrokerParts | null, target: AbortTarget): Promise<string | null> {
  if (broker === null) return NOT_RUNNING
  const { outcome, wasUncertain } = await sendAbort(broker, target)
  return abortProblem(outcome, wasUncertain)
}

async function sendAbort(
  { data, coordinators, controller }: BrokerParts,
  target: AbortTarget
): Promise<RoutedOutcome<boolean>> {
  const { producerId, producerEpoch } = target
  if (target.kind === 'known') {
    if (coordinators.transactions.topic.partitionCount === 0) return { outcome: false, wasUncertain: false }
    const locate = coordinatorOf(coordinators.transactions.topic, target.id)
    return sendToBroker(data, locate, call => call('abortTransaction', [target.id, { producerId, producerEpoch }]))
  }
  const { topic, partition, firstOffset } = target
  return sendToBroker(
    data,
    () => leaderOf(controller.image, topic, partition),
    call => call('abortHanging', [{ topic, partition, producerId, firstOffset }])
  )
}
