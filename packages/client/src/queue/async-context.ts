// Keeps the AsyncLocalStorage stores of one job, or of the caller that opened a connection, away from other jobs.
import { AsyncResource } from 'node:async_hooks'

export type RunInContext = <Args extends unknown[], Result>(run: (...args: Args) => Result, ...args: Args) => Result

/**
 * Captures the current async context. The returned function runs each callback in a new copy of it.
 * `AsyncLocalStorage.snapshot` is not enough: with Node's option `--no-async-context-frame`, `enterWith` changes the
 * snapshot for all later callbacks.
 */
export function captureContext(): RunInContext {
  const newResource = (): AsyncResource => new AsyncResource('StreamBusWorker')
  const captured = newResource()
  return (run, ...args) => captured.runInAsyncScope(newResource).runInAsyncScope(run, undefined, ...args)
}
