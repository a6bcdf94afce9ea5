// Splits long work into time slices, so that it does not block the event loop.
export interface TimeSliceHost {
  /** Yields to the event loop for at least `ms`. */
  pause(ms: number): Promise<void>
  monotonicMs(): number
}

/** The length of a time slice. */
const SLICE_MS = 4

/** Returns a function to call between steps of work, which pauses when the time slice is used up. */
export function timeSlicer(host: TimeSliceHost): () => Promise<void> | undefined {
  let beganMs = host.monotonicMs()
  return () => {
    if (host.monotonicMs() - beganMs < SLICE_MS) return undefined
    return host.pause(0).then(() => {
      beganMs = host.monotonicMs()
    })
  }
}
