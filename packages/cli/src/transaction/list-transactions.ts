// Lists the transactional ids of all brokers, and describes some of them.

import { check, fromCoordinators } from '@streambus/client'
import {
  type DescribeTransactionsResponse,
  describeTransactionsApi,
  Errors,
  errorByCode,
  listTransactionsApi
} from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { type OfflinePartition, offlineIn } from './offline.ts'

const STATE_TOPIC = '__transaction_state'

export interface ListedTransaction {
  readonly transactionalId: string
  readonly state: string
  readonly producerId: number
  /** The broker that coordinates it. */
  readonly coordinator: number
}

export interface TransactionList {
  readonly transactions: readonly ListedTransaction[]
  /** Partitions of the transaction state topic whose ids are missing, because no broker coordinates them. */
  readonly offline: readonly OfflinePartition[]
}

export interface TransactionDescription extends ListedTransaction {
  readonly producerEpoch: number
  readonly timeoutMs: number
  /** Wall time; null: no transaction has begun yet. */
  readonly startedMs: number | null
  /** What the open transaction has written to. */
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

/** Kafka's names; `Dead` is an id that is about to be forgotten. */
export const TRANSACTION_STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'PrepareEpochFence',
  'Dead'
]

/** Whether the transaction still blocks read_committed consumers. */
export function isOpen({ state }: Pick<ListedTransaction, 'state'>): boolean {
  return state === 'Ongoing' || state.startsWith('Prepare')
}

/** By id; with `producerIds` only those of these producers. Throws BrokerError. */
export async function listTransactions(
  cluster: ClusterClient,
  { states = [], producerIds = [] }: { readonly states?: readonly string[]; readonly producerIds?: readonly number[] }
): Promise<TransactionList> {
  const request = { stateFilters: [...states], producerIdFilters: [...producerIds] }
  return cluster.retry(async () => {
    const { topics } = await cluster.metadata([STATE_TOPIC])
    // A response with topics may still list a broker that was fenced recently.
    const { brokers } = await cluster.metadata([])
    const found: ListedTransaction[] = []
    for (const { nodeId: coordinator } of brokers) {
      const answer = await (await cluster.node(coordinator)).send(listTransactionsApi, request)
      check(`transactions of broker ${coordinator}`, answer)
      for (const { transactionalId, producerId, transactionState: state } of answer.transactionStates)
        found.push({ transactionalId, state, producerId, coordinator })
    }
    found.sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
    return { transactions: found, offline: offlineIn(topics) }
  })
}

/** In no particular order; unknown ids are omitted. Throws BrokerError. */
export function describeTransactions(
  cluster: ClusterClient,
  transactionalIds: readonly string[]
): Promise<TransactionDescription[]> {
  const ask = async (...[connection, { nodeId, keys }]: Parameters<Parameters<typeof fromCoordinators>[2]>) => {
    const { transactionStates } = await connection.send(describeTransactionsApi, { transactionalIds: [...keys] })
    const known = transactionStates.filter(({ errorCode }) => errorCode !== Errors.TRANSACTIONAL_ID_NOT_FOUND.code)
    return known.map(answer => descriptionOf(answer, nodeId))
  }
  return fromCoordinators(cluster, transactionalIds, ask, 'transaction')
}

export function unknownTransaction(transactionalId: string): BrokerError {
  const detail = 'does not exist; `streambus txn list` lists the ids'
  return new BrokerError(Errors.TRANSACTIONAL_ID_NOT_FOUND, `transactional id ${transactionalId}`, detail)
}

function descriptionOf(
  answer: DescribeTransactionsResponse['transactionStates'][number],
  coordinator: number
): TransactionDescription {
  const { errorCode, transactionalId, transactionState: state, transactionStartTimeMs, topics } = answer
  if (errorCode !== 0) throw new BrokerError(errorByCode(errorCode), `transactional id ${transactionalId}`)
  const { producerId, producerEpoch, transactionTimeoutMs: timeoutMs } = answer
  const startedMs = transactionStartTimeMs < 0 ? null : transactionStartTimeMs
  return { transactionalId, state, producerId, producerEpoch, coordinator, timeoutMs, startedMs, topics }
}
