// Runs a long copy with a progress line, and stops it on interrupt.
import { InterruptedError } from '../interrupted-error.ts'
import type { Call } from '../io.ts'
import { Progress } from '../output/progress.ts'

/** Runs `run`; what it reports throws InterruptedError after a Ctrl-C. */
export async function longWork<T>(
  { io, options }: Call<{ readonly progress?: boolean }>,
  run: (onBytes: (bytes: number) => void) => Promise<T>
): Promise<T> {
  let bytes = 0
  let isInterrupted = false
  const undo = io.onInterrupt(() => {
    isInterrupted = true
  })
  const isShown = options.progress === true || io.stderr.isTty
  const progress = new Progress({ clock: io.clock, sink: io.stderr, isShown, amount: () => ({ bytes }) })
  try {
    return await run(more => {
      if (isInterrupted) throw new InterruptedError('interrupted before the copy was complete')
      bytes += more
    })
  } finally {
    progress.stop()
    undo()
  }
}
