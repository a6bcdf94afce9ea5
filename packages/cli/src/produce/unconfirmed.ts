// Adds the number of unacknowledged records to an error of `produce`.

import { formatCount } from '@streambus/admin/format'
import { InterruptedError } from '../interrupted-error.ts'

/** Some of the unacknowledged records may have been stored anyway. */
export function withUnconfirmed(
  error: unknown,
  counts: { readonly read: number; readonly confirmed: number; readonly isInterrupted: boolean }
): unknown {
  const unconfirmed = counts.read - counts.confirmed
  const what = `${formatCount(unconfirmed)} of ${formatCount(counts.read)} records were not acknowledged`
  if (counts.isInterrupted) return new InterruptedError(`interrupted: ${what}`, { cause: error })
  if (error instanceof Error && unconfirmed > 0) error.message += `; ${what}`
  return error
}
