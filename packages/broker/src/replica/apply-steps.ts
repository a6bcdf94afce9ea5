// The steps in which a metadata change is applied to the replicas. Their fsyncs block only at startup.
import { DiskError, type Fsync } from '@streambus/base'

/** A wait for one or more fsyncs, with a blocking form. */
export type DiskWait = (() => Promise<void>) & Pick<Fsync, 'now'>

/** A step that yields nothing only lets other work run. */
export type ApplySteps = Generator<void | DiskWait, void, void>

/** Runs the waits of `steps` in their blocking form. */
export function* withBlockingWaits(steps: ApplySteps): Generator<void, void> {
  for (let step = steps.next(); step.done !== true;) {
    try {
      if (typeof step.value === 'function') step.value.now()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      step = steps.throw(error)
      continue
    }
    yield
    step = steps.next()
  }
}
