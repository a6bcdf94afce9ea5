// Catches up with the controller once after each pause of this process. See Peers.catchUpAfterPause.
import type { PauseDetector } from '@streambus/base/scheduling'

export function pauseCatchUp(pauses: PauseDetector, isUpToDate: () => Promise<boolean>): () => Promise<void> | null {
  let handledMs = pauses.sinceMs
  let attempt: Promise<void> | null = null
  const finish = (sinceMs: number): void => {
    if (sinceMs === handledMs) attempt = null
  }
  return () => {
    // After a pause, a request may be handled before the timer that would detect it.
    pauses.tick()
    const { sinceMs } = pauses
    if (sinceMs === handledMs) return attempt
    handledMs = sinceMs
    const onSettled = (): void => finish(sinceMs)
    attempt = isUpToDate().then(onSettled, onSettled)
    return attempt
  }
}
