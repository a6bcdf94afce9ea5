// Waits on an injected clock.
import type { Clock } from '@streambus/base'

export function sleep(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise(resolve => void clock.after(ms, resolve))
}
