// Chooses the error code that a transactional producer gets when its coordinator rejects a request.
import type { ErrorName } from '@streambus/protocol'
import { AppendRefused } from '@streambus/storage-log'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'

/**
 * Maps a transaction coordinator's error. Versions without PRODUCER_FENCED get INVALID_PRODUCER_EPOCH. Rethrows any
 * other error, which is a bug.
 */
export function transactionErrorOf(
  error: unknown,
  { supportsProducerFenced }: { readonly supportsProducerFenced: boolean }
): ErrorName {
  // No producer id could be allocated. The error is retriable, because a full disk may get free space again.
  if (error instanceof AppendRefused || error instanceof ProposalRefused) return 'COORDINATOR_NOT_AVAILABLE'
  if (!(error instanceof CoordinatorError)) throw error
  return error.errorName === 'PRODUCER_FENCED' && !supportsProducerFenced ? 'INVALID_PRODUCER_EPOCH' : error.errorName
}
