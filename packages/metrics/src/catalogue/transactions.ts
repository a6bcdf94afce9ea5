// Defines the metrics of transactions.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const owner = { scope: 'owner' } as const

export const transactionMetrics = ownedBy('transactions', {
  transactionsStarted: counter('streambus_transactions_started_total', 'Transactions started.', owner),
  transactionAborts: counter('streambus_transaction_aborts_total', 'Transactions aborted, by reason.', {
    ...owner,
    labels: ['reason'],
    whenEmpty: ['client']
  }),
  transactionsByState: gauge('streambus_transactions_by_state', 'Transactional ids by transaction state.', {
    ...owner,
    labels: ['state'],
    whenEmpty: ['Ongoing']
  }),
  transactionalIds: gauge('streambus_transactional_ids', 'Transactional ids that this broker coordinates.', owner),
  transactionOldestOpen: gauge(
    'streambus_transaction_oldest_open_seconds',
    'Age of the oldest open transaction; 0 if there is none.',
    owner
  ),
  transactionsHanging: gauge(
    'streambus_transactions_hanging',
    'Hanging transactions: open in a partition, but unknown to their coordinator.',
    owner
  ),
  transactionMarkersPending: gauge(
    'streambus_transaction_markers_pending',
    'Commit and abort markers that are not yet written.',
    owner
  ),
  transactionMarkerErrors: counter(
    'streambus_transaction_marker_errors_total',
    'Failed attempts to write transaction markers.',
    owner
  ),
  transactionPhase: histogram(
    'streambus_transaction_phase_seconds',
    'Time to complete a transaction, by phase: until the decision is durable (prepare), and until all markers are written (markers).',
    { ...owner, labels: ['phase'], whenEmpty: ['prepare'], buckets: 'requestSeconds' }
  ),
  transactionVerificationFailures: counter(
    'streambus_transaction_verification_failures_total',
    'Transactional batches rejected because their coordinator does not know the transaction (KIP-890).',
    owner
  )
})
