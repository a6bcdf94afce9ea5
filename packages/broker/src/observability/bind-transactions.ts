// Reports transactions to the metrics and to the log.
import type { BrokerMetrics } from '@streambus/metrics'
import type { HostProbe } from '../coordinator/runtime/shard-host.ts'
import type {
  AbortReason,
  TransactionCounts,
  TransactionProbe,
  TransactionState
} from '../coordinator/transaction/transaction-probe.ts'
import type { Log } from './log.ts'

const ACTIVE: readonly TransactionState[] = ['Ongoing', 'PrepareCommit', 'PrepareAbort']
const STATES: readonly TransactionState[] = [
  ...ACTIVE,
  'Empty',
  'CompleteCommit',
  'CompleteAbort',
  'PrepareEpochFence',
  'Dead'
]
const REASONS: readonly AbortReason[] = ['client', 'timeout', 'fenced', 'coordinator']

/** Reports the transaction coordinator's events. `counts` is read before each scrape. */
export function bindTransactions(metrics: BrokerMetrics, counts: () => TransactionCounts): TransactionProbe {
  const { cells } = metrics
  for (const reason of REASONS) cells.transactionAborts.child(reason)
  metrics.beforeRender(() => {
    const { byState, oldestOpenMs, hanging, markersPending } = counts()
    const countOf = (state: TransactionState): number => byState.get(state) ?? 0
    for (const state of STATES) cells.transactionsByState.child(state).set(countOf(state))
    cells.transactionalIds.set(STATES.reduce((sum, state) => sum + countOf(state), 0))
    cells.transactionsActive.set(ACTIVE.reduce((sum, state) => sum + countOf(state), 0))
    cells.transactionOldestOpen.set(oldestOpenMs / 1000)
    cells.transactionsHanging.set(hanging)
    cells.transactionMarkersPending.set(markersPending)
  })
  return {
    started: () => cells.transactionsStarted.add(1),
    committed(durationMs) {
      cells.transactionsCommitted.add(1)
      cells.transactionDuration.observe(durationMs / 1000)
    },
    aborted(durationMs, reason) {
      cells.transactionsAborted.add(1)
      cells.transactionAborts.child(reason).add(1)
      cells.transactionDuration.observe(durationMs / 1000)
    },
    markerFailed: () => cells.transactionMarkerErrors.add(1),
    phaseEnded: (phase, durationMs) => cells.transactionPhase.child(phase).observe(durationMs / 1000),
    verificationFailed: () => cells.transactionVerificationFailures.add(1)
  }
}

/** Reports the loading of __transaction_state partitions. */
export function bindTransactionHosts({ cells }: BrokerMetrics, log: Log): HostProbe {
  return {
    loaded(partition, tookMs, records) {
      cells.coordinatorLoad.child('transaction').observe(tookMs / 1000)
      const fields = { event: 'transactions_loaded', partition, took_ms: tookMs, records }
      if (records > 0) log.info('transactions loaded', fields)
    },
    skipped(partition, offset, error) {
      const fields = { event: 'transaction_record_skipped', partition, offset, err: error }
      log.warn('skipped an unreadable record in __transaction_state', fields)
    },
    loadFailed: (partition, error) =>
      log.error('failed to load transactions from __transaction_state', {
        event: 'transactions_not_loaded',
        partition,
        err: error
      }),
    bug: error => log.error('failed to complete a transaction', { event: 'transaction_failed', err: error as Error })
  }
}
