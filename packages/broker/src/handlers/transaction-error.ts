// Chooses the error code that a transactional producer gets when its coordinator rejects a request.
import type { ErrorName } from '@streambus/protocol'
import { AppendRefused } from '@streambus/storage-log'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'

/** `isFencedKnown`: older versions have INVALID_PRODUCER_EPOCH for it. Throws what is no refusal: a bug. */
export function transactionErrorOf(error: unknown, { isFencedKnown }: { readonly isFencedKnown: boolean }): ErrorName {
  // No producer id could be had: the disk is full now and may have room again.
  if (error instanceof AppendRefused || error instanceof ProposalRefused) return 'COORDINATOR_NOT_AVAILABLE'
  if (!(error instanceof CoordinatorError)) throw error
  return error.errorName === 'PRODUCER_FENCED' && !isFencedKnown ? 'INVALID_PRODUCER_EPOCH' : error.errorName
}
