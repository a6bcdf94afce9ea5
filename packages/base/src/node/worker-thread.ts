// Calls functions in a worker thread that starts with the first call, and exits when it is idle.
import { parentPort, Worker } from 'node:worker_threads'
import { assert } from '../assert.ts'

const IDLE_MS = 60_000

/** The functions that a thread serves. Their argument and their result are copied by structured cloning. */
type Tasks<T> = Record<keyof T, (input: never) => unknown>

/** An error's own properties. Structured cloning would drop those that its class adds. */
export type ErrorData = Readonly<Record<string, unknown>> & { readonly name: string; readonly message: string }

/** The message `null` makes the thread exit. */
type ToWorker = { readonly id: number; readonly task: PropertyKey; readonly input: unknown } | null

type FromWorker =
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
    return worker
  }

  #onMessage(worker: Worker, message: FromWorker): void {
    if (this.#worker !== worker) return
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

/** In a worker thread: runs the calls of its WorkerThread. Asynchronous tasks run concurrently. */
export function serveTasks<T extends Tasks<T>>(tasks: T): void {
  assert(parentPort !== null, 'tasks are served in a worker thread')
  const run = async ({ id, task, input }: NonNullable<ToWorker>): Promise<void> => {
    try {
      post({ kind: 'result', id, result: await tasks[task as keyof T](input as never) })
    } catch (error) {
      const { name, message, ...properties } = error as ErrorData
      post({ kind: 'error', id, error: { ...properties, name, message } })
    }
  }
  // In a worker thread, process.exit ends only that thread.
  parentPort.on('message', (message: ToWorker) => (message === null ? process.exit() : void run(message)))
}

/** In a worker thread: sends `event` to `onEvent`. Events and results arrive in the order in which they were sent. */
export function postEvent(event: unknown): void {
  post({ kind: 'event', event })
}

function post(message: FromWorker): void {
  parentPort?.postMessage(message)
}
