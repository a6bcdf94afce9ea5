// The error of a failed chaos test: the seed, the faults that matter, and how to replay them.
import { inspect } from 'node:util'
import { type ChaosFault, printFault } from './schedule.ts'

/** The broker ignores `STREAMBUS_TEST_*`, but fails to start with any other unknown `STREAMBUS_*` variable. */
export const SEED_VARIABLE = 'STREAMBUS_TEST_SEED'

/** @internal */
export interface Finding {
  readonly seed: number
  /** The number of faults in the first failed run. */
  readonly injected: number
  readonly faults: readonly ChaosFault[]
  readonly shrinking: 'complete' | 'incomplete' | 'replay'
  /** False if the same faults passed when they were tried again. */
  readonly isReproduced: boolean
  readonly cause: unknown
}

/** `cause` is the error that the test threw first. */
export class ChaosError extends Error {
  override readonly name = 'ChaosError'
  readonly seed: number
  /** The faults that the failure needs, for the option `schedule`. Empty if the test fails without faults. */
  readonly schedule: readonly ChaosFault[]

  /** @internal */
  constructor(finding: Finding) {
    super(messageOf(finding), { cause: finding.cause })
    this.seed = finding.seed
    this.schedule = finding.faults
  }
}

function messageOf({ seed, injected, faults, shrinking, isReproduced, cause }: Finding): string {
  const reason = cause instanceof Error ? cause.message : inspect(cause)
  if (faults.length === 0) return `the test fails without any fault (seed ${seed}): ${reason}`
  const list = ['schedule: [', ...faults.map(fault => `  ${printFault(fault)}, // ${effectOf(fault)}`), ']']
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

function effectOf(fault: ChaosFault): string {
  switch (fault.fault) {
    case 'error':
      return 'the request is rejected'
    case 'delay':
      return 'the response is delayed'
    case 'throttle':
      return 'the client is throttled'
    case 'disconnect':
      return 'the connection closes before the request is handled'
    case 'dropResponse':
      return 'the request is handled, but its response is lost'
    case 'rebalance':
      return 'the group rebalances'
    case 'moveLeader':
      return 'the partition gets another leader'
    case 'moveCoordinator':
      return 'another broker becomes the coordinator'
    case 'crash':
      return 'the application crashes before it receives the response'
  }
}
