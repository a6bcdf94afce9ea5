// Passes registry requests to a worker thread, and serves that thread's reads and appends of `_schemas`.
import { Worker } from 'node:worker_threads'
import type { Clock } from '@streambus/base'
import type { RegistryRequest, RegistryResponse, SchemaTask } from '@streambus/schema-registry'
import {
  type LogPosition,
  type NewRecord,
  SchemaLogError,
  type StoredRecord,
  WriterFenced
} from '@streambus/schema-registry/log'
import { registryError, type SchemaReporter } from './schema-api.ts'
import type { SchemaTopic } from './topic-log.ts'

/** An error as it is sent between threads. `kind` is needed because structured cloning drops the error's class. */
export interface SerializedError {
  readonly kind: 'fenced' | 'too-large' | 'log' | 'bug'
  readonly message: string
}

export type LogCall =
  | { readonly method: 'read'; readonly fromOffset: number }
  | { readonly method: 'settle' }
  | { readonly method: 'append'; readonly records: readonly NewRecord[]; readonly expected: LogPosition | undefined }

export interface ReadRecords {
  readonly records: readonly StoredRecord[]
  readonly nextOffset: number
}

export type ReporterEvent = Exclude<keyof SchemaReporter, 'responded' | 'countFailed'>

/** Each message carries the current end of the log, which the registry reads synchronously. */
export type ToWorker = { readonly id: number; readonly position: LogPosition | SerializedError } & (
  | {
      readonly kind: 'request'
      readonly request: Omit<RegistryRequest, 'query'>
      readonly query: string
    }
  | { readonly kind: 'task'; readonly task: SchemaTask }
  | { readonly kind: 'result'; readonly read: ReadRecords | null; readonly failure: SerializedError | null }
)

export type FromWorker =
  | { readonly kind: 'response'; readonly id: number; readonly response: RegistryResponse }
  | { readonly kind: 'call'; readonly id: number; readonly call: LogCall }
  | { readonly kind: 'reporter'; readonly event: ReporterEvent; readonly args: readonly unknown[] }

/** A worker that makes no progress on its requests for this long is replaced, in case a schema has made it hang. */
const WATCHDOG_MS = 30_000

type Topic = Pick<SchemaTopic, 'incarnation' | 'endOffset' | 'page' | 'settle' | 'append'>

/** The first request starts the thread, and later ones reuse it. An idle thread does not keep the process alive. */
export class RegistryWorker {
  readonly #topic: Topic
  readonly #reporter: SchemaReporter
  readonly #pendingRequests = new Map<number, (response: RegistryResponse) => void>()
  #worker: Worker | null = null
  #lastId = 0
  readonly #clock: Clock
  #watchdog: ReturnType<Clock['after']> | null = null

  constructor(topic: Topic, reporter: SchemaReporter, clock: Clock) {
    this.#clock = clock
    this.#topic = topic
    this.#reporter = reporter
  }

  handle({ query, ...request }: RegistryRequest): Promise<RegistryResponse> {
    const id = ++this.#lastId
    return this.#send({ kind: 'request', id, request, query: query.toString(), position: this.#position() })
  }

  /** A task carries its schemas, so it needs no access to `_schemas`. Rejects if the thread ends. */
  async run(task: SchemaTask): Promise<readonly string[]> {
    const { status, text } = await this.#send({ kind: 'task', id: ++this.#lastId, task, position: this.#position() })
    if (status !== 200) throw new Error((JSON.parse(text) as { message: string }).message)
    return JSON.parse(text) as string[]
  }

  #send(message: ToWorker): Promise<RegistryResponse> {
    const worker = (this.#worker ??= this.#start())
    worker.postMessage(message)
    worker.ref()
    if (this.#pendingRequests.size === 0) this.#resetWatchdog(true)
    return new Promise(resolve => void this.#pendingRequests.set(message.id, resolve))
  }

  stop(): void {
    void this.#worker?.terminate()
    this.#failAll('the broker is shutting down: try again')
  }

  #resetWatchdog(isBusy: boolean): void {
    this.#watchdog?.cancel()
    if (!isBusy) return
    this.#watchdog = this.#clock.after(WATCHDOG_MS, () => {
      const message = `the registry thread was stopped after ${WATCHDOG_MS} ms without progress`
      this.#reporter.bug(new Error(message))
      void this.#worker?.terminate()
      this.#failAll(message)
    })
  }

  #start(): Worker {
    const worker = new Worker(new URL('./worker-main.ts', import.meta.url), { name: 'schemas' })
    const onWorkerFailure = (error: Error): void => {
      if (this.#worker !== worker) return
      this.#reporter.bug(error)
      this.#failAll('the registry thread has exited; see the broker log for the cause')
    }
    worker.on('message', (message: FromWorker) => this.#onMessage(worker, message))
    worker.on('error', onWorkerFailure)
    worker.on('exit', code => onWorkerFailure(new Error(`the registry thread exited with code ${code}`)))
    return worker
  }

  #failAll(message: string): void {
    this.#worker = null
    this.#resetWatchdog(false)
    for (const resolve of this.#pendingRequests.values()) resolve(registryError(503, message))
    this.#pendingRequests.clear()
  }

  #onMessage(worker: Worker, message: FromWorker): void {
    if (this.#worker !== worker) return
    if (message.kind === 'reporter')
      return (this.#reporter[message.event] as (...args: unknown[]) => void)(...message.args)
    const { id } = message
    if (message.kind === 'response') {
      this.#pendingRequests.get(id)?.(message.response)
      this.#pendingRequests.delete(id)
      if (this.#pendingRequests.size === 0) worker.unref()
      this.#resetWatchdog(this.#pendingRequests.size > 0)
      return
    }
    const reply = (read: ReadRecords | null, failure: SerializedError | null): void =>
      worker.postMessage({ kind: 'result', id, read, failure, position: this.#position() } satisfies ToWorker)
    const { call } = message
    this.#handleLogCall(call).then(
      read => {
        // Reading the log resets the watchdog. Otherwise a long log would time out this thread and every replacement.
        const hasAdvanced = call.method === 'read' && read !== null && read.nextOffset > call.fromOffset
        if (hasAdvanced && this.#worker === worker) this.#resetWatchdog(this.#pendingRequests.size > 0)
        reply(read, null)
      },
      (error: Error) => reply(null, failureOf(error))
    )
  }

  async #handleLogCall(call: LogCall): Promise<ReadRecords | null> {
    if (call.method === 'read') return this.#topic.page(call.fromOffset)
    await (call.method === 'settle' ? this.#topic.settle() : this.#topic.append(call.records, call.expected))
    return null
  }

  #position(): LogPosition | SerializedError {
    try {
      return { incarnation: this.#topic.incarnation, endOffset: this.#topic.endOffset }
    } catch (error) {
      return failureOf(error as Error)
    }
  }
}

function failureOf(error: Error): SerializedError {
  const { message } = error
  if (error instanceof WriterFenced) return { kind: 'fenced', message }
  if (!(error instanceof SchemaLogError)) return { kind: 'bug', message: error.stack ?? message }
  return { kind: error.isTooLarge ? 'too-large' : 'log', message }
}
