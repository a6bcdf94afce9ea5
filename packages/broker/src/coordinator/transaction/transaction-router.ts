// Sends a partition leader's transaction requests to the coordinator, which may be on another broker.
import { AppendRefused } from '@streambus/storage-log'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { OtherBrokers, Services } from '../../rpc/other-brokers.ts'
import type { TransactionCoordinator } from './transaction-coordinator.ts'

const NAMES = ['verify', 'addPartitions', 'verifyOffsets', 'addOffsets'] as const

/** Each method takes the transactional id first, and rejects with CoordinatorError. */
export type TransactionStarts = Pick<TransactionCoordinator, (typeof NAMES)[number]>

type Verb = (transactionalId: string, ...args: unknown[]) => Promise<void>

/** `coordinatorOf` returns the id of a remote coordinator, or null if the coordinator is local or unavailable. */
export function startsAnywhere(
  own: TransactionCoordinator,
  others: OtherBrokers,
  coordinatorOf: (transactionalId: string) => number | null
): TransactionStarts {
  const verbs = NAMES.map(name => {
    const here = own[name].bind(own) as Verb
    const anywhere: Verb = async (transactionalId, ...args) => {
      const brokerId = coordinatorOf(transactionalId)
      if (brokerId === null) return here(transactionalId, ...args)
      await others.ask(brokerId, name, [transactionalId, ...args])
    }
    return [name, anywhere] as const
  })
  return Object.fromEntries(verbs) as unknown as TransactionStarts
}

/** The RPC handlers for remote partition leaders. Errors cross the connection by name only. */
export function startServices(own: TransactionCoordinator): Services {
  return new Map(
    NAMES.map(name => {
      const verb = own[name].bind(own) as Verb
      return [name, (...args: Parameters<Verb>) => verb(...args).catch(refuseAsCoordinator)] as const
    })
  )
}

function refuseAsCoordinator(error: unknown): never {
  if (!(error instanceof AppendRefused)) throw error
  throw new CoordinatorError('COORDINATOR_NOT_AVAILABLE', error.message)
}
