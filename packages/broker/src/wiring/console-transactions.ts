// Aborts a transaction that somebody has seen in the web console, and no later one of the same producer.
import { type Clock, DiskError } from '@streambus/base'
import type { AbortTarget } from '@streambus/console'
import { AppendRefused } from '@streambus/storage-log'
import { CoordinatorError } from '../coordinator/runtime/coordinator-error.ts'
import type { HangingTransaction } from '../coordinator/transaction/hanging.ts'
import type { Transactions } from '../coordinator/transaction/transactions.ts'

export interface AbortOptions {
  readonly clock: Clock
  /** Null while the broker starts or stops. */
  readonly running: () => { readonly coordinators: { readonly transactions: Transactions } } | null
}

const GONE = 'It has ended meanwhile.'

/** A sentence when nothing was aborted; null once the end is decided. */
export async function abortTransaction({ clock, running }: AbortOptions, target: AbortTarget): Promise<string | null> {
  const transactions = running()?.coordinators.transactions
  if (transactions === undefined) return 'The broker starts or stops: try again.'
  try {
    if (target.kind === 'known') return await fence(transactions, target)
    return await end({ markers: transactions.markers, hanging: transactions.hanging() }, target, clock.wallMs())
  } catch (error) {
    const isKnown = [AppendRefused, CoordinatorError, DiskError].some(kind => error instanceof kind)
    if (!isKnown) throw error
    return `The broker refuses it: ${(error as Error).message}.`
  }
}

/** Like a new producer with this id: the old one cannot go on. */
async function fence(
  { coordinator }: Transactions,
  { id, producerId, producerEpoch }: Extract<AbortTarget, { kind: 'known' }>
): Promise<string | null> {
  const found = await coordinator.describe(id)
  const isSame = found?.producerId === producerId && found.producerEpoch === producerEpoch
  if (!isSame || found.state !== 'Ongoing') return GONE
  await coordinator.init(id, { timeoutMs: found.timeoutMs, current: null })
  return null
}

async function end(
  { hanging, markers }: Pick<Transactions, 'markers'> & { readonly hanging: readonly HangingTransaction[] },
  target: Extract<AbortTarget, { kind: 'hanging' }>,
  timestamp: number
): Promise<string | null> {
  const found = hanging.find(
    each => each.topic === target.topic && each.partition === target.partition && each.producerId === target.producerId
  )
  if (found?.firstOffset !== target.firstOffset) return GONE
  const { producerId, producerEpoch } = found
  // A partition that has had no marker of this producer has −1.
  const coordinatorEpoch = Math.max(0, found.coordinatorEpoch)
  const marker = { producerId, producerEpoch, coordinatorEpoch, endsEpoch: false, isCommit: false, timestamp }
  await markers.end({ topic: found.topic, index: found.partition }, marker)
  return null
}
