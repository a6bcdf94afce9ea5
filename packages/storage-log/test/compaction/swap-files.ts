// Swaps in a cleaned segment without an open log.
import { type Disk, runBlocking } from '@streambus/base'
import { type Replacement, swapSteps } from '../../src/compaction/swap.ts'

export function swapIn(disk: Disk, directory: string, replacement: Replacement): boolean {
  return runBlocking(swapSteps(disk, directory, replacement, rename => rename()))
}
