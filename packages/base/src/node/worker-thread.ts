// Calls functions in a worker thread that starts with the first call, and exits when it is idle.
import { parentPort, Worker } from 'node:worker_threads'
import { assert } from '../assert.ts'
import { collectReportedGarbage } from './garbage-collector.ts'

const IDLE_MS = 60_000
const PING_INTERVAL_MS = 5_000

/** The functions that a thread serves. Their argument and their result are copied by structured cloning. */
type Tasks<T> = Record<keyof T, (input: never) => unknown>

/** An error's own properties. Structured cloning would drop those that its class adds. */
export type ErrorData = Readonly<Record<string, unknown>> & { readonly name: string; readonly message: string }

type Call = { readonly id: number; readonly task: PropertyKey; readonly input: unknown }
/** The message `null` makes the thread exit. */
type ToWorker = Call | 'ping' | null

type FromWorker =
  | { readonly kind: 'pong' }
  | { readonly kind: 'event'; readonly event: unknown }
  | { readonly kind: 'result'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'error'; readonly id: number; readonly error: ErrorData }

export interface WorkerThreadOptions<Event> {
  readonly name: string
  /** The thread's module, which calls `serveTasks`. */
  readonly url: URL
  /** Creates the error with which a call rejects, from the error of its task or of the thread itself. */
  readonly errorOf: (data: ErrorData) => Error
  /** Receives what the thread passes to `postEvent`. */
  readonly onEvent?: (event: Event) => void
  /** How long the thread stays without a call. Default: a minute. */
  readonly idleMs?: number
  /** A thread whose event loop is blocked for this long is treated as crashed. Default: no limit. */
  readonly blockedMsMax?: number
}

/** If the thread crashes, its calls reject, and the next call starts another. When idle, it keeps no process alive. */
export class WorkerThread<T extends Tasks<T>, Event = never> {
  readonly #options: WorkerThreadOptions<Event>
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>()
  #worker: Worker | null = null
  #idleTimer: NodeJS.Timeout | undefined
  #lastId = 0
  #isStopped = false

  constructor(options: WorkerThreadOptions<Event>) {
    this.#options = options
  }

  async call<Name extends keyof T>(task: Name, input: Parameters<T[Name]>[0]): Promise<Awaited<ReturnType<T[Name]>>> {
    if (this.#isStopped) throw this.#threadError('was stopped')
    const worker = (this.#worker ??= this.#start())
    const call = Promise.withResolvers<unknown>()
    worker.postMessage({ id: ++this.#lastId, task, input } satisfies ToWorker)
    worker.ref()
    clearTimeout(this.#idleTimer)
    this.#calls.set(this.#lastId, call)
    return (await call.promise) as Awaited<ReturnType<T[Name]>>
  }

  /** Lets synchronous tasks finish, and then makes the thread exit. Unfinished and later calls reject. */
  stop(): void {
    this.#isStopped = true
    this.#worker?.postMessage(null)
  }

  #start(): Worker {
    const worker = new Worker(this.#options.url, { name: this.#options.name })
    const onLost = (reason: string): void => {
      if (this.#worker !== worker) return
      this.#worker = null
      for (const call of this.#calls.values()) call.reject(this.#threadError(reason))
      this.#calls.clear()
    }
    worker.on('message', (message: FromWorker) => this.#onMessage(worker, message))
    worker.on('error', error => onLost(`failed: ${String(error)}`))
    worker.on('exit', code => onLost(this.#isStopped ? 'was stopped' : `exited with code ${code}`))
    const { blockedMsMax } = this.#options
    if (blockedMsMax !== undefined) watchEventLoop(worker, blockedMsMax, onLost)
    return worker
  }

  #onMessage(worker: Worker, message: FromWorker): void {
    if (this.#worker !== worker || message.kind === 'pong') return
    if (message.kind === 'event') return this.#options.onEvent?.(message.event as Event)
    const call = this.#calls.get(message.id)
    this.#calls.delete(message.id)
    if (message.kind === 'result') call?.resolve(message.result)
    else call?.reject(this.#options.errorOf(message.error))
    if (this.#calls.size === 0) this.#onIdle(worker)
  }

  #onIdle(worker: Worker): void {
    const { url, idleMs = IDLE_MS } = this.#options
    worker.unref()
    // A thread that loads TypeScript stays. It instantiates Node's WebAssembly type stripper, and about one in a
    // thousand restarts of such a thread crashes V8 with SIGSEGV.
    if (url.pathname.endsWith('.ts')) return
    this.#idleTimer = setTimeout(() => {
      this.#worker = null
      worker.postMessage(null)
    }, idleMs).unref()
  }

  #threadError(reason: string): Error {
    return this.#options.errorOf({ name: 'Error', message: `the ${this.#options.name} thread ${reason}` })
  }
}

/** Counts missed pings instead of elapsed time, so that a pause of the whole process does not count as blocking. */
function watchEventLoop(worker: Worker, blockedMsMax: number, onBlocked: (reason: string) => void): void {
  let missedPings = 0
  const timer = setInterval(() => {
    if (missedPings++ * PING_INTERVAL_MS < blockedMsMax) return worker.postMessage('ping' satisfies ToWorker)
    clearInterval(timer)
    // A system call cannot be interrupted, so the thread exits only once that call returns.
    worker.postMessage(null)
    worker.unref()
    onBlocked(`was blocked for ${blockedMsMax / 1000} s`)
  }, PING_INTERVAL_MS).unref()
  worker.on('message', ({ kind }: FromWorker) => {
    if (kind === 'pong') missedPings = 0
  })
  worker.on('exit', () => clearInterval(timer))
}

/** In a worker thread: runs the calls of its WorkerThread. Asynchronous tasks run concurrently. */
export function serveTasks<T extends Tasks<T>>(tasks: T): void {
  assert(parentPort !== null, 'tasks are served in a worker thread')
  collectReportedGarbage()
  const run = async ({ id, task, input }: Call): Promise<void> => {
    try {
      post({ kind: 'result', id, result: await tasks[task as keyof T](input as never) })
    } catch (error) {
      const { name, message, ...properties } = error as ErrorData
      post({ kind: 'error', id, error: { ...properties, name, message } })
    }
  }
  parentPort.on('message', (message: ToWorker) => {
    // In a worker thread, process.exit ends only that thread.
    if (message === null) process.exit()
    else if (message === 'ping') post({ kind: 'pong' })
    else void run(message)
  })
}

/** In a worker thread: sends `event` to `onEvent`. Events and results arrive in the order in which they were sent. */
export function postEvent(event: unknown): void {
  post({ kind: 'event', event })
}

function post(message: FromWorker): void {
  parentPort?.postMessage(message)
}
