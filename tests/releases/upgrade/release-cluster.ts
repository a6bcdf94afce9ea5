// A cluster whose brokers each run `streambus start` of any release. The testkit can only run the working tree.
import assert from 'node:assert/strict'
import path from 'node:path'
import { withClient } from '@streambus/client'
import { environmentOf, freePort } from '@streambus/testkit'
import { eventually } from '../../../tools/wait.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { untilHealthy } from '../../faults/safety/real-cluster.ts'
import { printed, printedJson } from '../../support/printed.ts'
import { Program } from '../../support/program.ts'
import type { Release } from './release.ts'

export type Settings = Record<string, string | number>

interface ClusterOptions {
  readonly release: Release
  /** The broker ids, which must be consecutive from 1. */
  readonly ids: readonly number[]
  readonly settings: Settings
  readonly directory: string
  readonly cleanup: Cleanup
  readonly onOutput: (nodeId: number, text: string) => void
}

class ReleaseBroker {
  readonly nodeId: number
  /** Changes apply at the next start. */
  readonly settings: Settings
  release: Release
  readonly #options: ClusterOptions
  #program: Program | null = null

  constructor(nodeId: number, own: Settings, options: ClusterOptions) {
    this.nodeId = nodeId
    this.settings = { ...options.settings, ...own }
    this.release = options.release
    this.#options = options
  }

  /** Starts the broker, or resumes it if it is paused. */
  async start(): Promise<void> {
    if (this.#program?.isRunning) return this.#program.signal('SIGCONT')
    const { cleanup, onOutput } = this.#options
    const name = `broker ${this.nodeId} (${this.release.name})`
    const inherited = Object.entries(process.env).filter(([variable]) => !variable.startsWith('STREAMBUS_'))
    onOutput(this.nodeId, `starting ${name}\n`)
    this.#program = new Program([process.execPath, this.release.executable, 'start'], {
      name,
      cleanup,
      env: { ...Object.fromEntries(inherited), ...environmentOf(this.settings) },
      onOutput: text => onOutput(this.nodeId, text)
    })
    await this.#program.untilPrinted(/streambus ready/)
  }

  /** Graceful shutdown. Rejects unless the exit code is 0. */
  async stop(): Promise<void> {
    this.checkRunning()
    this.#program?.signal('SIGTERM')
    await this.#program?.completed()
  }

  async kill(): Promise<void> {
    await this.#program?.kill()
  }

  async pause(): Promise<void> {
    this.#program?.signal('SIGSTOP')
  }

  async restartWith(release: Release, how: 'stop' | 'kill' = 'stop'): Promise<void> {
    this.checkRunning()
    await this[how]()
    this.release = release
    await this.start()
  }

  checkRunning(): void {
    this.#program?.checkRunning()
  }
}

export class ReleaseCluster {
  readonly brokers: readonly ReleaseBroker[]
  readonly bootstrap: string

  private constructor(brokers: readonly ReleaseBroker[]) {
    this.brokers = brokers
    this.bootstrap = brokers.map(({ settings }) => new URL(String(settings['listeners'])).host).join()
  }

  static async start(options: ClusterOptions): Promise<ReleaseCluster> {
    const { ids, directory } = options
    const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`
    const first = await address()
    const brokers: ReleaseBroker[] = []
    for (const id of ids) {
      const membership =
        id === 1 ? { 'cluster.listener': first } : { 'cluster.listener': await address(), 'cluster.join': first }
      const own = {
        'node.id': id,
        'log.dirs': path.join(directory, String(id)),
        listeners: `PLAINTEXT://${await address()}`,
        'admin.listener': await address(),
        'schema.registry.listener': 'none',
        // A release without cluster support rejects these settings.
        ...(ids.length > 1 && membership)
      }
      brokers.push(new ReleaseBroker(id, own, options))
    }
    await Promise.all(brokers.map(broker => broker.start()))
    const cluster = new ReleaseCluster(brokers)
    if (ids.length > 1) await cluster.untilHealthy()
    return cluster
  }

  broker(id: number): ReleaseBroker {
    return this.brokers[id - 1] as ReleaseBroker
  }

  checkRunning(): void {
    for (const broker of this.brokers) broker.checkRunning()
  }

  async untilHealthy(): Promise<void> {
    const ids = this.brokers.map(({ nodeId }) => nodeId)
    const healthy = withClient({ bootstrap: this.bootstrap, clientId: 'health' }, client => untilHealthy(client, ids))
    await healthy.finally(() => this.checkRunning())
  }

  /** Resolves with whether the cluster has accepted the level. */
  async setLevel(level: number): Promise<boolean> {
    return (await printed(['feature', 'set', `metadata.version=${level}`, '-b', this.bootstrap])).startsWith('set')
  }

  /** Raises `metadata.version` as `cluster status` advises. Resolves with the new level; null if none is pending. */
  async finalize(): Promise<number | null> {
    const level = await this.#pendingLevel()
    if (level === null) return null
    assert(await this.setLevel(level), `metadata.version ${level} was rejected`)
    await eventually(async () => assert.equal(await this.#pendingLevel(), null), 60_000)
    return level
  }

  async #pendingLevel(): Promise<number | null> {
    const [status] = await printedJson(['cluster', 'status', '-b', this.bootstrap])
    return (status as { pendingUpgrade: { supportedLevel: number } | null }).pendingUpgrade?.supportedLevel ?? null
  }
}
