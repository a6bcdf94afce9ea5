// GET /api/v1/transactions: the cluster's transactional ids, page by page, and its hanging transactions.

import type { Clock } from '@streambus/base'
import { TEXT } from '@streambus/base/route-input'
import type { TransactionView } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { HangingTransaction } from '../../coordinator/transaction/hanging.ts'
import { isEnding, isTransactionState } from '../../coordinator/transaction/transaction.ts'
import { failure, json, PAGE_LIMIT_MAX, PAGING, pageAfter, pageLimit, type Route } from '../route.ts'

/** Hanging transactions are repeated on every page, so their number is limited. */
const HANGING_MAX = 100
/** The largest valid Date. Producers set record timestamps, and some send nanoseconds. */
const DATE_MS_MAX = 8.64e15

export function transactionsRoute({ cluster, clock }: { readonly cluster: ClusterView; readonly clock: Clock }): Route {
  return {
    method: 'GET',
    path: '/api/v1/transactions',
    summary: `transactional ids and hanging transactions; ?state=Ongoing, ?after=ID&limit=1…${PAGE_LIMIT_MAX} for pages`,
    input: { query: { state: TEXT, ...PAGING } },
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const state = query.get('state')
      if (state !== null && !isTransactionState(state)) {
        return failure(
          400,
          'invalid_state',
          'state must be a Kafka transaction state, such as Ongoing or CompleteCommit'
        )
      }
      const { value, missingBrokers } = await cluster.transactions()
      const transactions = value.all.filter(each => state === null || each.state === state)
      const { page, paging } = pageAfter(transactions, query, limit, ({ transactionalId }) => transactionalId)
      const { hanging } = value
      return json(200, {
        transactions: page.map(each => summarize(each, clock.wallMs())),
        ...paging,
        hanging: hanging.slice(0, HANGING_MAX).map(summarizeHanging),
        hanging_total: hanging.length,
        missing_brokers: missingBrokers
      })
    }
  }
}

function summarize(transaction: TransactionView, nowMs: number): object {
  const { transactionalId, state, startedMs, timeoutMs, producerId, producerEpoch, partitions } = transaction
  const isOpen = state === 'Ongoing' || isEnding(transaction)
  return {
    transactional_id: transactionalId,
    state,
    open_seconds: isOpen ? Math.max(0, nowMs - startedMs) / 1000 : null,
    timeout_seconds: timeoutMs / 1000,
    producer_id: producerId,
    producer_epoch: producerEpoch,
    partitions: Object.fromEntries(Array.from(partitions, ([topic, indexes]) => [topic, [...indexes]]))
  }
}

function summarizeHanging({ topic, partition, producerId, producerEpoch, ...transaction }: HangingTransaction): object {
  return {
    topic,
    partition,
    first_offset: transaction.firstOffset,
    last_write_at:
      transaction.lastTimestampMs > DATE_MS_MAX ? null : new Date(transaction.lastTimestampMs).toISOString(),
    producer_id: producerId,
    producer_epoch: producerEpoch
  }
}
