// Kills real processes with SIGKILL while clients record their responses.

import { Random } from '../../../../tests/sim/kit/random.ts'
import { Violation } from '../../../../tests/sim/kit/violation.ts'
import { ExampleCluster } from '../../example/cluster.ts'
import { History } from '../sim/history.ts'

const CLIENTS = 4
const PROCESSES = [0, 1, 2] as const

export interface KillOptions {
  readonly cycles: number
  readonly seed: number
  /** The data directory, which the caller cleans up. */
  readonly directory: string
  readonly print?: (line: string) => void
}

export interface KillOutcome {
  /** The times from the kill of a leader to the end of the first write that began after it. */
  readonly failoversMs: readonly number[]
  readonly writes: number
  readonly reads: number
}

interface Written {
  readonly key: string
  readonly version: number
}

/** Throws Violation when a result cannot be explained by one order of all writes, or a confirmed write is gone. */
export async function runKills({ cycles, seed, directory, print }: KillOptions): Promise<KillOutcome> {
  const random = new Random(seed)
  const cluster = await ExampleCluster.start(directory)
  const clients = new KillClients(cluster, random.fork('clients'))
  const failoversMs: number[] = []
  try {
    await cluster.leader()
    clients.start()
    for (let cycle = 1; cycle <= cycles; cycle++) {
      await clients.waitForWrites(clients.history.writes + 20)
      // A majority has to be left, or the time that a process needs to start would be measured.
      await cluster.settled()
      const leader = await cluster.leader()
      const isLeaderKilled = random.chance(0.8)
      const victim = isLeaderKilled ? leader : random.pick(PROCESSES)
      const next = clients.nextWrite()
      const killedMs = performance.now()
      const hasEnded = cluster.kill(victim)
      await next
      const failoverMs = performance.now() - killedMs
      if (victim === leader) failoversMs.push(failoverMs)
      await hasEnded
      print?.(
        `${cycle}: ${victim === leader ? 'the leader' : 'a follower'} is killed, next write after ${failoverMs.toFixed(0)} ms`
      )
      cluster.startProcess(victim)
    }
    await clients.stop()
    await clients.checkWritten()
    return { failoversMs, writes: clients.history.writes, reads: clients.history.reads }
  } finally {
    await clients.stop()
    await cluster.stop()
  }
}

class KillClients {
  readonly history = new History()
  readonly #cluster: ExampleCluster
  readonly #random: Random
  readonly #written: Written[] = []
  #count = 0
  #isStopped = false
  #running: Promise<void>[] = []
  #waiting: { readonly fromCount: number; readonly resolve: () => void }[] = []

  constructor(cluster: ExampleCluster, random: Random) {
    this.#cluster = cluster
    this.#random = random
  }

  start(): void {
    this.#running = Array.from({ length: CLIENTS }, () => this.#run())
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#running)
  }

  /** Resolves at the end of the first write that begins after this call. */
  nextWrite(): Promise<void> {
    return new Promise(resolve => this.#waiting.push({ fromCount: this.#count, resolve }))
  }

  async waitForWrites(count: number): Promise<void> {
    while (this.history.writes < count) await this.nextWrite()
  }

  async checkWritten(): Promise<void> {
    for (const { key, version } of this.#written) {
      const response = await this.#requestFromLeader(`get ${key}`)
      if (!response.endsWith(`: ${key}`)) throw new Violation('durability', `${key}, confirmed as ${version}, is gone`)
    }
  }

  async #run(): Promise<void> {
    let process = 0
    while (!this.#isStopped) {
      const isWrite = this.#random.chance(0.7)
      const count = this.#count++
      const key = `k${count}`
      const text = isWrite ? `set ${key} ${key}` : `get ${key}`
      const operation = this.history.begin(text, isWrite)
      const response = await this.#cluster.connection(process).request(text)
      const version = /version (\d+)/.exec(response ?? '')?.[1]
      if (version === undefined) {
        process = (process + 1) % PROCESSES.length
        await new Promise(resolve => setTimeout(resolve, 2))
        continue
      }
      this.history.end(operation, Number(version))
      if (isWrite) this.#wrote({ key, version: Number(version) }, count)
    }
  }

  #wrote(written: Written, count: number): void {
    this.#written.push(written)
    const done = this.#waiting.filter(({ fromCount }) => count >= fromCount)
    this.#waiting = this.#waiting.filter(({ fromCount }) => count < fromCount)
    for (const { resolve } of done) resolve()
  }

  async #requestFromLeader(text: string): Promise<string> {
    for (;;) {
      const response = await this.#cluster.connection(await this.#cluster.leader()).request(text)
      if (response?.startsWith('version') === true) return response
    }
  }
}
