// Runs the model-based test with many seeds, and shortens a failing run to its essential steps.
import * as fc from 'fast-check'
import { printLine } from '../../../../tools/script-options.ts'
import { run } from './runner.ts'
import { runs as anyRun, type Run } from './step.ts'

export interface ModelOptions {
  readonly runs: number
  readonly seed: number
  /** The maximum number of steps in a run. */
  readonly steps: number
  /** The fast-check path that reproduces a failed run. */
  readonly path?: string
}

/** Returns the shortest failing run found and how to reproduce it, or null if all runs pass. */
export async function findFailure(options: ModelOptions): Promise<{ report: string; run: Run } | null> {
  const { runs, seed, steps, path } = options
  const completion = Promise.withResolvers<fc.RunDetails<[Run]>>()
  await fc.assert(
    fc.property(anyRun(steps), what => run(what)),
    {
      numRuns: runs,
      seed,
      ...(path !== undefined && { path }),
      // The default plugin would throw on a failure.
      noDefaultPlugins: true,
      plugins: [() => ({ onAllRunsComplete: completion.resolve })]
    }
  )
  const details = await completion.promise
  if (!details.failed || details.counterexample === null) return null
  const [failing] = details.counterexample
  const cause = details.errorInstance instanceof Error ? details.errorInstance.message : String(details.errorInstance)
  const lines = [
    cause,
    JSON.stringify(failing.config),
    `open files: ${failing.openFiles}`,
    ...failing.steps.map((step, i) => `${i} ${JSON.stringify(step)}`),
    `npm run test:long model -- --steps ${steps} --seed ${details.seed} --path ${details.counterexamplePath}`
  ]
  return { report: lines.join('\n'), run: failing }
}

/** Returns the exit code. */
export async function modelRuns(options: ModelOptions): Promise<number> {
  printLine(`seed ${options.seed}`)
  const startedMs = performance.now()
  const failure = await findFailure(options)
  const seconds = (performance.now() - startedMs) / 1000
  if (failure !== null) printLine(failure.report)
  printLine(
    `${options.runs} runs of up to ${options.steps} steps, ${seconds.toFixed(1)} s: ${failure === null ? 'nothing is wrong' : 'FAILED'}`
  )
  return failure === null ? 0 : 1
}
