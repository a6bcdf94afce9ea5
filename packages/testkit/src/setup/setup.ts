// The validation, startup and cleanup shared by `startBroker`, `SpawnedBroker.start` and `startCluster`.

import fs from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import type { Spec } from '@streambus/apply'
import { microtask } from '@streambus/base'
import { registerSamples, type Sample } from '@streambus/metrics'
import type { Registry } from 'prom-client'
import { topicEntries } from '../create-topics.ts'
import { Pending, retryWhilePending } from '../direct/poll.ts'
import { recordBaseline } from '../direct/reset.ts'
import { requireSupportedNode } from '../node-version.ts'
import { Rig } from '../rig/rig.ts'
import { type SettingValues, settingsAsText } from '../setting-values.ts'
import { type TempDir, tempDir } from '../temp-dir.ts'
import type { BrokerNode, NodeOptions } from './broker-node.ts'
import { levelOf } from './logger.ts'
import type { SetupOptions } from './options.ts'
import { reapOnExit } from './reaper.ts'
import type { SecuritySetup } from './security.ts'
import { type Settings, testDefaults, withFreePorts } from './settings.ts'

/** One broker of a setup. */
export interface NodePlan<Node> {
  readonly host?: string | undefined
  /** This broker's settings, which override the shared `config` option. */
  readonly config?: SettingValues
  create(options: NodeOptions): Node
}

export interface SetupPlan<Node> {
  readonly starter: string
  readonly nodes: readonly NodePlan<Node>[]
  /** If true, each broker gets its own subdirectory, and an `instance` label on its metrics. */
  readonly isCluster?: boolean
  /** If true, a single broker gets reserved ports too, which no other process takes while the broker restarts. */
  readonly reservesPorts?: boolean
  /** If true, the brokers run without an agent, so the setup ends when each has reported that it is ready. */
  readonly isAgentless?: boolean
  /** A metric collector that also works for a stopped broker. Default: query the running brokers' agents. */
  readonly collect?: (node: Node, name: string) => Promise<readonly Sample[]>
  /** Runs when the brokers have started, before the topics are created. */
  readonly onStarted?: (nodes: readonly Node[]) => Promise<void>
}

const MEMORY_DIRECTORY = '/data'
const POLL_OPTIONS = { timeoutMs: 120_000, intervalMs: 5 }

export class Setup<Node extends BrokerNode = BrokerNode> {
  readonly rig = new Rig()
  readonly nodes: Node[] = []
  readonly dataDir: string
  secured: SecuritySetup | null = null
  readonly #options: SetupOptions
  readonly #plan: Pick<SetupPlan<never>, 'starter' | 'isCluster'>
  readonly #cleanups: (() => void)[] = []
  readonly #tempDirs: TempDir[] = []
  readonly #reportedErrors = new WeakSet<Error>()
  #collect: (name: string) => Promise<readonly Sample[]> = name => this.#collectFromAgents(name)
  #registry: Registry | undefined
  #removeSamples: (() => void) | null = null
  #isStopped = false

  private constructor(options: SetupOptions, plan: SetupPlan<Node>) {
    this.#options = options
    this.#plan = plan
    this.#registry = options.registry as Registry | undefined
    this.dataDir = options.dataDir ?? (options.memory === true ? MEMORY_DIRECTORY : this.#temporaryDirectory())
  }

  /** On failure, throws and leaves nothing running. */
  static async start<Node extends BrokerNode>(options: SetupOptions, plan: SetupPlan<Node>): Promise<Setup<Node>> {
    requireSupportedNode()
    const spec = options.apply === undefined ? null : await checkedSpec(options.apply)
    const setup = new Setup(options, plan)
    try {
      await setup.#createNodes(plan)
      // Fail as soon as one broker fails to start, because the others may be waiting for it.
      await Promise.all(setup.nodes.map(node => node.start()))
      if (plan.isAgentless === true) return setup
      await plan.onStarted?.(setup.nodes)
      await setup.#createResources(spec)
      await recordBaseline(setup.rig, () => setup.#restartDownBrokers())
    } catch (error) {
      await setup.kill().catch(() => {})
      setup.#cleanUp()
      throw error
    }
    return setup
  }

  get registry(): Registry {
    if (this.#registry === undefined) {
      // Load only the registry class: prom-client's entry point takes 35 ms, twenty times as long.
      const RegistryClass = createRequire(import.meta.url)('prom-client/lib/registry.js') as new () => Registry
      this.#registry = new RegistryClass()
      registerSamples(this.#registry, this.#collect, 'all')
    }
    return this.#registry
  }

  get fatal(): Error | null {
    return this.nodes.find(({ fatal }) => fatal !== null)?.fatal ?? null
  }

  /** Restarts a broker on its data. */
  async restart(node: Node): Promise<void> {
    if (this.#isStopped) this.#reopen()
    this.#registerMetrics()
    await node.start()
  }

  kill(): Promise<void> {
    this.#unregisterMetrics()
    return allSettled(this.nodes.map(node => node.kill()))
  }

  /** Stops all brokers and cleans up. If a broker had a fatal error and `onFatal` is unset, the first call rejects. */
  async stop(): Promise<void> {
    try {
      if (this.#plan.isCluster === true && this.#options.dataDir === undefined) await this.kill()
      // Stop the brokers one at a time, so that leadership can move.
      else for (const node of this.nodes.toReversed()) await node.stop()
    } finally {
      await this.kill().catch(() => {})
      this.#cleanUp()
    }
    const { fatal } = this
    if (fatal === null || this.#options.onFatal !== undefined || this.#reportedErrors.has(fatal)) return
    this.#reportedErrors.add(fatal)
    throw new Error(`the broker had stopped because of a fatal error: ${fatal.message}`, { cause: fatal })
  }

  /** Prepares a restart after `stop` by re-creating the temporary directories, which are then empty. */
  #reopen(): void {
    const { memory = false, dataDir } = this.#options
    if (memory || (this.secured !== null && dataDir === undefined)) {
      throw new Error('stop() has removed the data: restart a broker after kill(), or pass dataDir')
    }
    for (const directory of this.#tempDirs) {
      fs.mkdirSync(directory.path, { mode: 0o700 })
      this.#removeOnStop(directory)
    }
    this.#isStopped = false
  }

  async #restartDownBrokers(): Promise<void> {
    if (this.#isStopped) throw new Error('reset() was called after stop()')
    this.#registerMetrics()
    const downNodes = this.nodes.filter(({ agent }) => agent === null)
    await allSettled(downNodes.map(async node => (node.isRunning ? node.resume?.() : node.start())))
  }

  async #createNodes({ starter, nodes, isCluster, reservesPorts, collect }: SetupPlan<Node>): Promise<void> {
    const { config = {}, memory = false, logger, secure } = this.#options
    let allSettings: readonly Settings[] = nodes.map(({ host = '127.0.0.1', config: nodeConfig = {} }, index) => ({
      ...testDefaults(host),
      'log.dirs': isCluster === true ? path.join(this.dataDir, String(index + 1)) : this.dataDir,
      ...(logger !== undefined && { 'log.level': levelOf(logger) }),
      ...settingsAsText(config),
      ...settingsAsText(nodeConfig),
      ...(logger !== undefined && { 'log.format': 'json' })
    }))
    if (reservesPorts === true || allSettings.some(settings => settings['cluster.listener'] !== 'none'))
      allSettings = await withFreePorts(allSettings)
    if (secure === true) {
      const baseDir = memory ? this.#temporaryDirectory() : this.dataDir
      this.secured = await (await import('./security.ts')).setUpSecurity(allSettings, baseDir, starter)
      allSettings = this.secured.settings
    }
    const nodeOptions = { starter, memory, logger, rig: this.rig, onFatal: (error: Error) => this.#onFatal(error) }
    this.nodes.push(
      ...nodes.map((node, index) => node.create({ ...nodeOptions, settings: allSettings[index] as Settings }))
    )
    this.rig.nodes.push(...this.nodes)
    if (collect !== undefined) this.#collect = name => collect(this.nodes[0] as Node, name)
    this.#registerMetrics()
  }

  async #createResources(spec: Spec | null): Promise<void> {
    const { rig } = this
    const { topics = [] } = this.#options
    const names = topicEntries(topics).map(([name]) => name)
    if (spec !== null) await rig.anyAgent.applySpec(spec)
    if (names.length > 0) await rig.anyAgent.setUpTopics(topics)
    if (this.#plan.isCluster !== true) return
    names.push(...(spec?.topics ?? []).map(({ name }) => name))
    await pollUntil('the topics did not reach all brokers', async () => {
      const readiness = await Promise.all(rig.agents.map(agent => agent.servesTopics(names)))
      return readiness.includes(false) ? null : true
    })
  }

  #registerMetrics(): void {
    const { registry } = this.#options
    if (registry !== undefined) this.#removeSamples ??= registerSamples(registry, this.#collect, 'own')
  }

  /** Removes the brokers' metrics from the caller's prom-client registry, so that another broker can use it. */
  #unregisterMetrics(): void {
    this.#removeSamples?.()
    this.#removeSamples = null
  }

  /** Collects a metric from the running brokers. A broker that is down has no series, as in Prometheus. */
  async #collectFromAgents(name: string): Promise<Sample[]> {
    const nodeSamples = this.nodes.map(async ({ agent }, index) => {
      const samples = (await agent?.metricSamples(name).catch(() => [])) ?? []
      if (this.#plan.isCluster !== true) return samples
      return samples.map(sample => ({ ...sample, labels: { ...sample.labels, instance: String(index + 1) } }))
    })
    return (await Promise.all(nodeSamples)).flat()
  }

  #onFatal(error: Error): void {
    const { onFatal } = this.#options
    if (this.nodes.length === 1) this.#unregisterMetrics()
    // Defer the callback, so that an exception in it cannot interrupt the broker's shutdown.
    if (onFatal !== undefined) microtask(() => onFatal(error))
  }

  #temporaryDirectory(): string {
    const directory = tempDir(this.#plan.isCluster === true ? 'cluster' : 'broker')
    this.#tempDirs.push(directory)
    this.#removeOnStop(directory)
    return directory.path
  }

  #removeOnStop(directory: TempDir): void {
    this.#cleanups.push(directory.remove, reapOnExit(directory.path))
  }

  #cleanUp(): void {
    this.#isStopped = true
    for (const cleanup of this.#cleanups.splice(0)) cleanup()
  }
}

/** Polls until `check` returns a value. */
export function pollUntil<T>(problem: string, check: () => Promise<T | null>): Promise<T> {
  return retryWhilePending<T>(`${problem} within`, POLL_OPTIONS, async () => (await check()) ?? new Pending())
}

/** Waits for all, and then rejects with the first error. */
async function allSettled(promises: readonly Promise<void>[]): Promise<void> {
  const failure = (await Promise.allSettled(promises)).find(({ status }) => status === 'rejected')
  if (failure?.status === 'rejected') throw failure.reason
}

/** Loads and validates the `apply` file, so that its errors are thrown before any broker starts. */
async function checkedSpec(file: string): Promise<Spec> {
  const { checkBeforeStart, loadSpec } = await import('@streambus/apply')
  const spec = loadSpec(file, process.env)
  await checkBeforeStart(spec)
  return spec
}
