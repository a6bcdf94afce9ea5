// Opens a broker's group and transaction coordinators, and notifies both of leadership changes.
import type { ErrorName } from '@streambus/protocol'
import { Groups, type GroupsOptions } from './group/groups.ts'
import type { ShardReporter } from './runtime/shard-host.ts'
import type { TransactionReporter } from './transaction/transaction-reporter.ts'
import { Transactions, type TransactionsOptions } from './transaction/transactions.ts'

export interface CoordinatorsOptions
  extends Omit<GroupsOptions, 'reporter' | 'hostReporter' | 'partitions'>,
    Omit<TransactionsOptions, 'reporter' | 'hostReporter' | 'groups'> {
  readonly groupReporter: GroupsOptions['reporter']
  readonly groupHosts: ShardReporter
  readonly transactionReporter: TransactionReporter
  readonly transactionHosts: ShardReporter
}

export interface Coordinators {
  readonly groups: Groups
  readonly transactions: Transactions
  /**
   * Loads and unloads shards (the coordinator state of one internal topic partition each). Called once the partitions
   * are open, and after every leadership change.
   */
  onLeadershipChange(): void
  /**
   * Called after a test has advanced broker time. Resolves when the removal of all expired state is committed. Rejects
   * with CoordinatorError while a shard is loading or moving.
   */
  catchUp(): Promise<void>
  /** Fails pending requests with `error`, which should be retriable. */
  close(error: ErrorName): void
}

export function openCoordinators(options: CoordinatorsOptions): Coordinators {
  const { groupReporter, groupHosts, transactionReporter, transactionHosts } = options
  const groups = new Groups({ ...options, reporter: groupReporter, hostReporter: groupHosts })
  const transactions = new Transactions({
    ...options,
    groups,
    reporter: transactionReporter,
    hostReporter: transactionHosts
  })
  return {
    groups,
    transactions,
    onLeadershipChange() {
      groups.runtime.onLeadershipChange()
      transactions.runtime.onLeadershipChange()
    },
    async catchUp() {
      await transactions.catchUp()
      await groups.runtime.catchUp()
    },
    close(error) {
      transactions.close(error)
      groups.close(error)
    }
  }
}
