// Drives a producer process and a consumer process through one run of the service workload.
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'

export interface Shape {
  readonly partitions: number
  /** Records per second. */
  readonly rate: number
  readonly recordBytes: number
}

export interface Run extends Shape {
  readonly bootstrap: string
  readonly topic: string
  readonly seconds: number
}

/** Starts measuring, and resolves to a function that stops and returns the totals by name. */
export type Meter = (consumerPid: number) => Promise<() => Promise<Record<string, number>>>

export interface Result {
  /** When each record was scheduled to be sent, on the monotonic clock. */
  readonly sentAtMs: readonly number[]
  readonly latenciesMs: readonly number[]
  /** The meter's totals, divided by the record count. */
  readonly perRecord: Readonly<Record<string, number>>
}

/** A run fails if it takes this much longer than its load. */
const OVERTIME_MS_MAX = 90_000

/** A child process that is controlled by lines on stdin and stdout. */
export class LineProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #lines: AsyncIterator<string, undefined>

  constructor([command = '', ...args]: readonly string[]) {
    this.#child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    // `read` reports a failed start or an early exit.
    for (const emitter of [this.#child, this.#child.stdin]) emitter.on('error', () => {})
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  async read(): Promise<string> {
    const { value } = await this.#lines.next()
    if (value === undefined) throw new Error(`${this.#child.spawnfile} has exited or timed out`)
    return value
  }

  /** Writes a line and reads the next one. */
  request(line = ''): Promise<string> {
    this.#child.stdin.write(`${line}\n`)
    return this.read()
  }

  async kill(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit')
  }
}

/**
 * The processes outlive a run, so that a JVM stays warm. Each reads the command
 * `produce|consume BOOTSTRAP TOPIC PARTITIONS RATE RECORD_BYTES LEAD_IN COUNT`, and after each step prints a
 * line and waits for one. The steps are: find the log end offsets (consumer only); transfer LEAD_IN records, which
 * opens the connections; transfer COUNT records; close.
 *
 * A value starts with its scheduled send time on the monotonic clock, so the latency includes the delay of a producer
 * that cannot keep the rate. The consumer's line lists each record's send time and latency, in nanoseconds.
 */
export class Client {
  readonly name: string
  readonly #command: readonly string[]
  #processes: readonly [producer: LineProcess, consumer: LineProcess] | null = null

  constructor(name: string, command: readonly string[]) {
    this.name = name
    this.#command = command
  }

  /** Throws unless every record arrives. */
  async run(run: Run, meter: Meter): Promise<Result> {
    const { bootstrap, topic, partitions, rate, recordBytes, seconds } = run
    const count = rate * seconds
    const command = [bootstrap, topic, partitions, rate, recordBytes, rate, count].join(' ')
    this.#processes ??= [new LineProcess(this.#command), new LineProcess(this.#command)]
    const [producer, consumer] = this.#processes
    const timeout = setTimeout(() => void this.close(), seconds * 1000 + OVERTIME_MS_MAX)
    try {
      await consumer.request(`consume ${command}`)
      await Promise.all([consumer.request(), producer.request(`produce ${command}`)])
      const stop = await meter(consumer.pid)
      const [received, sent] = [consumer.request(), producer.request()]
      // Waits for the consumer, unless the producer exits first.
      const transfer = Promise.race([received, sent.then(() => received)])
      await Promise.allSettled([transfer])
      const totals = Object.entries(await stop())
      const timesMs = (await transfer).split(' ').map(ns => Number(ns) / 1e6)
      await Promise.all([consumer.request(), producer.request()])
      const sentAtMs = timesMs.filter((_, index) => index % 2 === 0)
      const latenciesMs = timesMs.filter((_, index) => index % 2 === 1)
      const { length } = latenciesMs
      if (length !== count) throw new Error(`${length} records arrived instead of ${count}`)
      const perRecord = Object.fromEntries(totals.map(([name, total]) => [name, total / length]))
      return { sentAtMs, latenciesMs, perRecord }
    } catch (error) {
      await this.close()
      throw error
    } finally {
      clearTimeout(timeout)
    }
  }

  async close(): Promise<void> {
    const processes = this.#processes ?? []
    this.#processes = null
    await Promise.all(processes.map(each => each.kill()))
  }
}
