// One broker of a test cluster, in its own process or in this one, that can be stopped and restarted.
import type { AgentCommands } from './agent/agent.ts'
import { freePort } from './free-port.ts'
import { MemoryDisk } from './memory-disk.ts'
import type { Rig } from './rig/rig.ts'
import type { SettingValues } from './setting-values.ts'
import { SpawnedBroker, type SpawnOptions } from './spawn-broker.ts'
import { startBroker, type TestBroker } from './start-broker.ts'

export interface ClusterBroker {
  readonly nodeId: number
  /** For clients: 'host:port'. It stays the same. */
  readonly bootstrap: string
  /** 'http://host:port' of the admin port. */
  readonly adminUrl: string
  /** Neither stopped nor paused. */
  readonly isRunning: boolean
  /**
   * Undefined for a broker that is in memory or stopped.
   * @internal
   */
  readonly pid?: number | undefined
  /** @internal */
  readonly agent: AgentCommands | null
  /** Like `kill -9`. Does nothing if the broker is not running. */
  kill(): Promise<void>
  /** Graceful shutdown: leadership has moved when this resolves. Does nothing if the broker is not running. */
  stop(): Promise<void>
  /** Freezes the process and leaves its connections open, like a hung machine. Not available with `memory`. */
  pause(): Promise<void>
  /** Restarts it on its data after `kill` or `stop`, or resumes it after `pause`. Resolves when it is ready. */
  start(): Promise<void>
}

export interface ClusterBrokerOptions extends SpawnOptions {
  readonly config: SettingValues
  readonly dataDir: string
  /** @internal */
  readonly rig: Rig
}

const FOR_TESTS = { 'group.initial.rebalance.delay.ms': 0 }

export async function processBroker(nodeId: number, options: ClusterBrokerOptions): Promise<ClusterBroker> {
  const broker = await SpawnedBroker.start({ ...options, config: { ...FOR_TESTS, ...options.config } })
  let isPaused = false
  const goOn = (): void => {
    if (isPaused) broker.resume()
    isPaused = false
  }
  return {
    nodeId,
    bootstrap: broker.bootstrap,
    adminUrl: broker.adminUrl,
    get agent() {
      return broker.agent
    },
    get pid() {
      return broker.isRunning ? broker.pid : undefined
    },
    get isRunning() {
      return broker.isRunning && !isPaused
    },
    async kill() {
      isPaused = false
      if (broker.isRunning) await broker.kill()
    },
    async stop() {
      goOn()
      await broker.stop()
    },
    async pause() {
      if (!isPaused) broker.pause()
      isPaused = true
    },
    async start() {
      if (isPaused) goOn()
      else await broker.start()
    }
  }
}

export async function memoryBroker(nodeId: number, { config, rig }: ClusterBrokerOptions): Promise<ClusterBroker> {
  const disk = new MemoryDisk()
  const ports = { kafka: await freePort(), admin: await freePort() }
  const places = { listeners: `PLAINTEXT://127.0.0.1:${ports.kafka}`, 'admin.listener': `127.0.0.1:${ports.admin}` }
  const begin = (): Promise<TestBroker> => startBroker({ disk, rig, config: { ...places, ...config } })
  let running: TestBroker | null = await begin()
  const end = async (how: 'kill' | 'stop'): Promise<void> => {
    const ending = running
    running = null
    await ending?.[how]()
  }
  return {
    nodeId,
    bootstrap: running.bootstrap,
    adminUrl: running.adminUrl,
    get isRunning() {
      return running !== null
    },
    get agent() {
      return running?.agent ?? null
    },
    kill: () => end('kill'),
    stop: () => end('stop'),
    pause: () =>
      Promise.reject(
        new Error('an in-memory broker shares this process and cannot be paused: start the cluster without `memory`')
      ),
    async start() {
      if (running !== null) throw new Error('the broker is already running')
      running = await begin()
    }
  }
}
