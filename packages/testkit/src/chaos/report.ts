// The error of a failed chaos test: the seed, the faults that matter, and how to replay them.
import { inspect } from 'node:util'
import { type ChaosFault, printFault } from './schedule.ts'

/** Sets the seed. The prefix `STREAMBUS_TEST_` is needed: a broker rejects other unknown `STREAMBUS_*` variables. */
export const SEED_VARIABLE = 'STREAMBUS_TEST_SEED'

const EFFECTS: Readonly<Record<ChaosFault['fault'], string>> = {
  error: 'the request is rejected',
  delay: 'the response is delayed',
  throttle: 'the client is throttled',
  disconnect: 'the connection closes before the request is handled',
  dropResponse: 'the request is handled, but its response is lost',
  rebalance: 'the group rebalances',
  moveLeader: 'the partition gets another leader',
  moveCoordinator: 'another broker becomes the coordinator',
  crash: 'the application crashes before it receives the response'
}

/** @internal */
export interface ChaosFailure {
  readonly seed: number
  /** The number of faults in the first failed run. */
  readonly injected: number
  readonly faults: readonly ChaosFault[]
  readonly shrinking: 'complete' | 'incomplete' | 'replay'
  /** False if the test passed when it was rerun with the same faults. */
  readonly isReproduced: boolean
  readonly cause: unknown
}

/** The error of a failed chaos test. `cause` is the error that the test threw first. */
export class ChaosError extends Error {
  override readonly name = 'ChaosError'
  readonly seed: number
  /** The faults that reproduce the failure, for the option `schedule`. Empty if the test fails without faults. */
  readonly schedule: readonly ChaosFault[]

  /** @internal */
  constructor(failure: ChaosFailure) {
    super(messageOf(failure), { cause: failure.cause })
    this.seed = failure.seed
    this.schedule = failure.faults
  }
}

function messageOf({ seed, injected, faults, shrinking, isReproduced, cause }: ChaosFailure): string {
  const reason = cause instanceof Error ? cause.message : inspect(cause)
  if (faults.length === 0) return `the test fails without any fault (seed ${seed}): ${reason}`
  const list = ['schedule: [', ...faults.map(fault => `  ${printFault(fault)}, // ${EFFECTS[fault.fault]}`), ']']
  if (shrinking === 'replay') return [`the test failed under the given schedule: ${reason}`, ...list].join('\n')
  return [
    `the test failed with seed ${seed}: ${reason}`,
    '',
    `It passes without faults, and failed with ${faults.length} of the ${injected} injected. To replay, pass:`,
    ...list,
    ...(shrinking === 'incomplete' ? ['Shrinking stopped at shrinkMs; fewer faults may be enough.'] : []),
    ...(isReproduced ? [] : ['The failure did not occur again, so it also depends on timing.']),
    `To repeat the whole run, set ${SEED_VARIABLE}=${seed}.`
  ].join('\n')
}
