// Waits until everything written so far to some partitions is committed, before their end offsets are reported. A
// producer with acks=1 gets its response before the fsync, and expects to find its batch afterwards.
import type { Leadership } from './leadership.ts'

const NONE: ReadonlySet<Leadership> = new Set()

/**
 * Waits for the records written so far, not for later ones. Null: there is nothing to wait for. Resolves with the
 * partitions that timed out or lost their leadership.
 */
export function untilAllCommitted(
  partitions: Iterable<Leadership>,
  timeoutMs: number
): Promise<ReadonlySet<Leadership>> | null {
  const behind = [...new Set(partitions)].filter(partition => !partition.isAllCommitted)
  if (behind.length === 0) return null
  return new Promise(resolve => {
    const late = new Set<Leadership>()
    let leftCount = behind.length
    const onSettled = (): void => {
      leftCount--
      if (leftCount === 0) resolve(late.size === 0 ? NONE : late)
    }
    for (const partition of behind) {
      const failed = (): void => {
        late.add(partition)
        onSettled()
      }
      partition.whenAllCommitted(timeoutMs, { committed: onSettled, failed })
    }
  })
}
