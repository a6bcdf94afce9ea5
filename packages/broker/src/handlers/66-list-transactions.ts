// Handles ListTransactions v0–2: lists the transactional ids of this coordinator, by state and producer. v1: by the age
// of their last transaction. v2: by a pattern that the whole id has to match.
import { slicedResult } from '@streambus/base/scheduling'
import { Errors, type ListTransactionsRequest, listTransactionsApi } from '@streambus/protocol'
import { loadPatternCompiler } from '../coordinator/group/consumer/subscription-regex.ts'
import { isTransactionState, type Transaction } from '../coordinator/transaction/transaction.ts'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, TURN_MS } from './time-slicing.ts'

export function listTransactionsHandler(
  services: Services<'transactions' | 'clock'>
): HandlerOf<typeof listTransactionsApi> {
  const { transactions, clock } = services
  return handler(listTransactionsApi, async (request, { apiVersion, access }) => {
    try {
      const matchesFilters = await filterOf(request, clock.wallMs())
      const isListed = (transaction: Transaction): boolean =>
        matchesFilters(transaction) && access.wouldAllow('DESCRIBE', 'TRANSACTIONAL_ID', transaction.transactionalId)
      const matches = await slicedResult(clock, filterInSteps(await transactions.coordinator.list(), isListed), TURN_MS)
      const unknownStateFilters = request.stateFilters.filter(state => !isTransactionState(state))
      const transactionStates = matches.map(({ transactionalId, producerId, state }) => {
        return { transactionalId, producerId, transactionState: state }
      })
      const body = { throttleTimeMs: 0, errorCode: Errors.NONE.code, unknownStateFilters, transactionStates }
      return await encodeSliced(clock, listTransactionsApi, apiVersion, body)
    } catch (error) {
      const errorName = transactionErrorOf(error, { supportsProducerFenced: true })
      return { throttleTimeMs: 0, errorCode: Errors[errorName].code, unknownStateFilters: [], transactionStates: [] }
    }
  })
}

/** An empty filter matches every transaction. Rejects with CoordinatorError if the pattern is invalid. */
async function filterOf(
  { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern }: ListTransactionsRequest,
  nowMs: number
): Promise<(transaction: Transaction) => boolean> {
  const states = new Set<string>(stateFilters)
  const producerIds = new Set(producerIdFilters)
  const pattern = transactionalIdPattern ? (await loadPatternCompiler())(transactionalIdPattern) : null
  return ({ transactionalId, state, producerId, startedMs }) => {
    if (states.size > 0 && !states.has(state)) return false
    if (producerIds.size > 0 && !producerIds.has(producerId)) return false
    // As in Kafka, the duration is the time since the start, even after completion. Ids without a transaction match.
    if (durationFilter >= 0 && nowMs - startedMs <= durationFilter) return false
    return pattern === null || pattern.matches(transactionalId)
  }
}

/** Yields after each transaction, because matching a pattern can take half a millisecond per id. */
function* filterInSteps(
  transactions: readonly Transaction[],
  isListed: (transaction: Transaction) => boolean
): Generator<void, Transaction[]> {
  const matches: Transaction[] = []
  for (const transaction of transactions) {
    if (isListed(transaction)) matches.push(transaction)
    yield
  }
  return matches
}
