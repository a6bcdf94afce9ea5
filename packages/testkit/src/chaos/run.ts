// One run of a chaos test: starts a broker or cluster, runs the test under one schedule of faults, and cleans up.

import { nodeClock } from '@streambus/base/node'
import { waitAtMost } from '@streambus/base/scheduling'
import type { Controls } from '../controls.ts'
import { Injector } from './inject.ts'
import type { ChaosFault } from './schedule.ts'
import type { RunOutcome } from './search.ts'

/** A broker or cluster of the testkit. */
export interface ChaosTarget extends Controls {
  stop(): Promise<void>
}

/** The context passed to each run of a chaos test. Its members need no `this`, so they can be destructured. */
export interface ChaosRun {
  /** The seed of this run, for the test's own random data. */
  readonly seed: number
  /** Aborted when the run ends or times out. */
  readonly signal: AbortSignal
  /** Registers cleanup, which runs in reverse order before the brokers stop, also after a timeout. */
  readonly defer: (cleanup: () => unknown) => void
  /** Enables the fault `crash`. The function must kill the application without any cleanup, and start it again. */
  readonly onCrash: (restart: () => unknown) => void
}

/** @internal */
export interface RunPlan<Target> {
  readonly seed: number
  readonly schedule: readonly ChaosFault[]
  readonly timeoutMs: number
  readonly signal: AbortSignal | undefined
  start(): Promise<Target>
  test(target: Target, run: ChaosRun): unknown
}

class RunTimeout extends Error {
  override readonly name = 'TimeoutError'
}

/**
 * Throws only if the brokers fail to start or stop, or if `signal` is aborted.
 * @internal
 */
export async function runOnce<Target extends ChaosTarget>(plan: RunPlan<Target>): Promise<RunOutcome> {
  plan.signal?.throwIfAborted()
  const target = await plan.start()
  const interrupted = Promise.withResolvers<never>()
  const injector = new Injector(target, plan.schedule, interrupted.reject)
  try {
    await injector.start()
    const outcome = await runOn(target, plan, { injector, interrupted })
    plan.signal?.throwIfAborted()
    return outcome
  } finally {
    await target.stop()
    await injector.waitForChanges()
  }
}

async function runOn<Target extends ChaosTarget>(
  target: Target,
  plan: RunPlan<Target>,
  { injector, interrupted }: { readonly injector: Injector; readonly interrupted: PromiseWithResolvers<never> }
): Promise<RunOutcome> {
  const { seed, timeoutMs } = plan
  const runController = new AbortController()
  const cleanups: (() => unknown)[] = []
  const errors: unknown[] = []
  const step = (stepName: string, work: () => unknown): Promise<unknown> =>
    withTimeout(work, stepName, timeoutMs).catch(error => errors.push(error))
  let isCleaned = false
  const defer = (cleanup: () => unknown): void => {
    // Run a late cleanup immediately, because a test that has timed out may still be creating clients.
    if (isCleaned) void step('the cleanup', cleanup)
    else cleanups.push(cleanup)
  }
  plan.signal?.addEventListener('abort', interrupted.reject, { signal: runController.signal })
  const onCrash = (restart: () => unknown): void => {
    injector.restart = restart
  }
  const run: ChaosRun = { seed, signal: runController.signal, defer, onCrash }
  await step('the run', () => {
    plan.signal?.throwIfAborted()
    return Promise.race([interrupted.promise, (async () => plan.test(target, run))()])
  })
  runController.abort()
  await step('the crash hook', () => injector.stop())
  for (let cleanup = cleanups.pop(); cleanup !== undefined; cleanup = cleanups.pop()) await step('the cleanup', cleanup)
  isCleaned = true
  const [error] = errors
  const failure = errors.length === 0 ? null : { error, isTimeout: error instanceof RunTimeout }
  return { injected: [...injector.injected], failure }
}

async function withTimeout(work: () => unknown, stepName: string, timeoutMs: number): Promise<void> {
  await waitAtMost(nodeClock, timeoutMs, Promise.resolve(work()), () => {
    throw new RunTimeout(`${stepName} timed out after ${timeoutMs} ms`)
  })
}
