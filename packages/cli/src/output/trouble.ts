// Reports once that an operation is stuck in retries.
import { BrokerError } from '@streambus/wire-client'
import { sayTryingAgain } from '../cluster.ts'
import type { Call } from '../io.ts'

/**
 * Stays silent on the first failure, which is usually just a leader change. `refusal` is the text for an error
 * response.
 */
export function troubleTeller(call: Call, refusal: string): (error: unknown, failures: number) => void {
  let isTold = false
  return (error, failures) => {
    sayTryingAgain(call, error)
    if (isTold || failures === 0) return
    isTold = true
    const what = error instanceof BrokerError ? refusal : 'the broker is unreachable'
    call.io.stderr.line(`streambus: ${what}: ${(error as Error).message}; retrying`)
  }
}
