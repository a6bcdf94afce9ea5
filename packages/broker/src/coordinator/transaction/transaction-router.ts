// Sends a partition leader's transaction requests to the coordinator, which may be on another broker.

import { AppendError } from '@streambus/storage-log'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { OtherBrokers, Services } from '../../rpc/other-brokers.ts'
import type { RpcRequest } from '../../rpc/table.ts'
import type { TransactionCoordinator } from './transaction-coordinator.ts'

const METHOD_NAMES = ['verify', 'addPartitions', 'verifyOffsets', 'addOffsets'] as const

/** Each method takes the transactional id first, and rejects with CoordinatorError. */
export type TransactionRouter = Pick<TransactionCoordinator, (typeof METHOD_NAMES)[number]>

type Method = (transactionalId: string, ...args: unknown[]) => Promise<void>

/** `coordinatorOf` returns the id of a remote coordinator, or null if the coordinator is local or unavailable. */
export function transactionRouter(
  coordinator: TransactionCoordinator,
  otherBrokers: OtherBrokers,
  coordinatorOf: (transactionalId: string) => number | null
): TransactionRouter {
  const route = async <Name extends keyof TransactionRouter>(
    name: Name,
    request: RpcRequest<Name>,
    runLocally: () => Promise<void>
  ): Promise<void> => {
    const brokerId = coordinatorOf(request[0])
    await (brokerId === null ? runLocally() : otherBrokers.call(brokerId, name, request))
  }
  return {
    verify: (...request) => route('verify', request, () => coordinator.verify(...request)),
    addPartitions: (...request) => route('addPartitions', request, () => coordinator.addPartitions(...request)),
    verifyOffsets: (...request) => route('verifyOffsets', request, () => coordinator.verifyOffsets(...request)),
    addOffsets: (...request) => route('addOffsets', request, () => coordinator.addOffsets(...request))
  }
}

/** The RPC handlers for remote partition leaders. Only the name of an error is sent to the caller. */
export function transactionServices(coordinator: TransactionCoordinator): Services {
  return new Map(
    METHOD_NAMES.map(name => {
      const method = coordinator[name].bind(coordinator) as Method
      return [name, (...args: Parameters<Method>) => method(...args).catch(rethrowAsCoordinatorError)] as const
    })
  )
}

function rethrowAsCoordinatorError(error: unknown): never {
  if (!(error instanceof AppendError)) throw error
  throw new CoordinatorError('COORDINATOR_NOT_AVAILABLE', error.message)
}
