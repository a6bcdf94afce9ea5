// Starts the processes of the example and talks to them.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import net from 'node:net'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { freePort } from '@streambus/base/free-port'

const SERVER = fileURLToPath(new URL('./server.ts', import.meta.url))
const NAMES = ['a', 'b', 'c'] as const

export interface Status {
  readonly id: string
  readonly role: string
  readonly term: number
  readonly appliedIndex: number
}

/** A client connection with any number of requests in flight. All of them fail when it closes. */
export class Connection {
  readonly #socket: net.Socket
  readonly #waiting = new Map<number, (response: string | null) => void>()
  #count = 0

  constructor(port: number) {
    this.#socket = net.connect(port, '127.0.0.1')
    this.#socket.setNoDelay(true)
    const lines = createInterface({ input: this.#socket })
    for (const each of [this.#socket, lines]) each.on('error', () => {})
    this.#socket.on('close', () => {
      for (const answered of this.#waiting.values()) answered(null)
      this.#waiting.clear()
    })
    lines.on('line', line => {
      const at = line.indexOf('|')
      const id = Number(line.slice(0, at))
      this.#waiting.get(id)?.(line.slice(at + 1))
      this.#waiting.delete(id)
    })
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed
  }

  /** Resolves with the response, or with null if the outcome is unknown. */
  request(text: string): Promise<string | null> {
    if (!this.isOpen) return Promise.resolve(null)
    const id = this.#count++
    return new Promise(resolve => {
      this.#waiting.set(id, resolve)
      this.#socket.write(`${id}|${text}\n`)
    })
  }

  close(): void {
    this.#socket.destroy()
  }
}

/** Three processes in `directory`, which keeps their data. */
export class ExampleCluster {
  readonly #directory: string
  readonly #raftPorts: readonly number[]
  readonly ports: readonly number[]
  readonly #processes: (ChildProcess | null)[] = NAMES.map(() => null)
  readonly #connections: (Connection | null)[] = NAMES.map(() => null)

  private constructor(directory: string, ports: readonly number[]) {
    this.#directory = directory
    this.#raftPorts = ports.slice(0, NAMES.length)
    this.ports = ports.slice(NAMES.length)
  }

  static async start(directory: string): Promise<ExampleCluster> {
    const ports = await Promise.all(Array.from({ length: 2 * NAMES.length }, () => freePort()))
    const cluster = new ExampleCluster(directory, ports)
    for (const i of NAMES.keys()) cluster.startProcess(i)
    return cluster
  }

  startProcess(i: number): void {
    const addresses = this.#raftPorts.map(port => `127.0.0.1:${port}`)
    const words = [SERVER, NAMES[i] as string, addresses[i] as string, String(this.ports[i]), ...addresses]
    this.#processes[i] = spawn(process.execPath, words, {
      cwd: this.#directory,
      stdio: ['pipe', 'ignore', 'inherit']
    })
  }

  /** kill −9. Resolves when the process is gone. */
  async kill(i: number): Promise<void> {
    const child = this.#processes[i]
    this.#processes[i] = null
    if (child === null || child === undefined) return
    child.kill('SIGKILL')
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  }

  connection(i: number): Connection {
    const open = this.#connections[i]
    if (open?.isOpen === true) return open
    const connection = new Connection(this.ports[i] as number)
    this.#connections[i] = connection
    return connection
  }

  async status(i: number): Promise<Status | null> {
    const response = await this.connection(i).request('status')
    return response === null ? null : (JSON.parse(response) as Status)
  }

  /** Waits for a leader, and returns the index of its process. */
  async leader(): Promise<number> {
    for (;;) {
      const all = await Promise.all(NAMES.map((_, i) => this.status(i)))
      const latest = Math.max(...all.map(status => status?.term ?? 0))
      const leader = all.findIndex(status => status?.role === 'leader' && status.term === latest)
      if (leader >= 0) return leader
      await new Promise(resolve => setTimeout(resolve, 10))
    }
  }

  /** Waits until every process runs and has all that was committed when this was called. */
  async settled(): Promise<void> {
    const index = (await this.status(await this.leader()))?.appliedIndex ?? 0
    for (;;) {
      const all = await Promise.all(NAMES.map((_, i) => this.status(i)))
      if (all.every(status => status !== null && status.appliedIndex >= index)) return
      await new Promise(resolve => setTimeout(resolve, 20))
    }
  }

  async stop(): Promise<void> {
    for (const connection of this.#connections) connection?.close()
    await Promise.all(NAMES.map((_, i) => this.kill(i)))
  }
}
