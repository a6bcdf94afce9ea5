// Moves the clocks of the campaign's brokers and its own wall clock. Import it before any client code.
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

export const MINUTE_MS = 60_000
export const HOUR_MS = 60 * MINUTE_MS
export const DAY_MS = 24 * HOUR_MS
/** How long before a move the brokers are told of it. */
const NOTICE_MS = 8
const HURRY_STEP_MS = 500

const realWallMs = Date.now
let aheadMs = 0
Date.now = () => realWallMs() + aheadMs

export interface Usage extends NodeJS.MemoryUsage {
  readonly cpuMs: number
  /** The part of `heapUsed` that V8 has compiled. 0 without a collection. */
  readonly codeBytes: number
}

export class TimeMachine {
  /** Starts a Node process with `moving-clock.mjs`. */
  readonly nodeArguments = ['--expose-gc', '--import', path.join(import.meta.dirname, 'moving-clock.mjs')]
  readonly environment: { readonly AGEING_CLOCK: string }
  readonly #server = net.createServer({ noDelay: true }, socket => void this.#accept(socket))
  /** Sends a request to a process, by pid. The response is undefined if the process has exited. */
  readonly #processes = new Map<number, (request: object) => Promise<unknown>>()
  /** The real time of each large move, and how far the clocks are then ahead. File times are shifted by it. */
  readonly #moves: (readonly [number, number])[] = []

  private constructor(directory: string) {
    this.environment = { AGEING_CLOCK: path.join(directory, 'clock.json') }
  }

  static async start(directory: string): Promise<TimeMachine> {
    const machine = new TimeMachine(directory)
    await once(machine.#server.listen(0, '127.0.0.1'), 'listening')
    await machine.move(0)
    return machine
  }

  /** Each timer that becomes due fires once. No broker may be starting. */
  async move(byMs: number): Promise<void> {
    const request = { command: 'move', atMs: realWallMs() + NOTICE_MS, byMs }
    await Promise.all(Array.from(this.#processes.values(), send => send(request)))
    aheadMs += byMs
    if (byMs >= MINUTE_MS) this.#moves.push([request.atMs, aheadMs])
    const { port } = this.#server.address() as net.AddressInfo
    // A broker's worker thread can start at any time, and must not read a partly written file.
    const file = this.environment.AGEING_CLOCK
    fs.writeFileSync(`${file}.tmp`, JSON.stringify({ port, startMs: aheadMs, moves: this.#moves }))
    fs.renameSync(`${file}.tmp`, file)
  }

  /** Lets the clocks run about ten times as fast until `work` settles. */
  async hurry<T>(work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => (isSettled = true))
    while (!(await sleep(HURRY_STEP_MS / 10).then(() => isSettled))) await this.move(HURRY_STEP_MS)
    return work
  }

  measure(pid: number, { collects }: { readonly collects: boolean }): Promise<Usage> {
    return this.#send(pid, { command: 'measure', collects }) as Promise<Usage>
  }

  async #send(pid: number, request: object): Promise<unknown> {
    const response = await this.#processes.get(pid)?.(request)
    if (response === undefined) throw new Error(`process ${pid} has exited`)
    return response
  }

  async #accept(socket: net.Socket): Promise<void> {
    const lines = createInterface(socket)[Symbol.asyncIterator]()
    const nextLine = async (): Promise<unknown> => {
      const { value } = await lines.next().catch(() => ({ value: undefined }))
      return value === undefined ? undefined : JSON.parse(value)
    }
    socket.on('error', () => {})
    const pid = (await nextLine()) as number
    socket.on('close', () => this.#processes.delete(pid))
    this.#processes.set(pid, request => {
      socket.write(`${JSON.stringify(request)}\n`)
      return nextLine()
    })
  }
}
