// Runs a spawned test broker: the process of `streambus start`, with an agent that the test process calls over IPC.
import { readFileSync } from 'node:fs'
import { type Addresses, ConfigErrors, ExitCode, type RunOptions, runBroker } from '@streambus/broker'
import { type Config, startConfig } from '@streambus/broker/config'
import { openChannel } from '../rig/channel.ts'
import { type AgentCommands, createAgent } from './agent.ts'
import type { AgentHost } from './context.ts'
import { brokerOptionsForDisk, memoryStorage } from './memory-storage.ts'

/** The test process, as a spawned broker sees it. */
export interface ChildHost extends AgentHost {
  started(addresses: Addresses): Promise<void>
}

export interface ChildCommands extends AgentCommands {
  /** Begins a graceful shutdown. Windows has no signal for that. */
  shutDown(): Promise<void>
}

/** Runs the broker in this child process, and resolves with its exit code. */
export async function runChild(isMemory: boolean): Promise<number> {
  // Exit at once if the test process dies. A graceful shutdown would wait for peers that are exiting too.
  const exit = (): void => void process.kill(process.pid, 'SIGKILL')
  if (!process.connected) exit()
  process.once('disconnect', exit)
  const commands = { shutDown: async () => void process.emit('SIGTERM', 'SIGTERM') }
  const host = openChannel<ChildHost>(process, commands)
  const state = await host.state()
  let startupOptions: StartupOptions
  try {
    startupOptions = await loadStartupOptions(isMemory)
  } catch (error) {
    if (!(error instanceof ConfigErrors) && (error as Error).name !== 'SpecError') throw error
    process.stderr.write(`${(error as Error).message}\n`)
    return ExitCode.config
  }
  const { disk, onStarted } = startupOptions
  return runBroker({
    ...startupOptions,
    async onStarted(admin, stopRequested, addresses) {
      await onStarted?.(admin, stopRequested, addresses)
      await host.started(addresses)
    },
    createBroker(defaults) {
      const { logChecker: _checker, hasBulkThreads: _bulk, ...threadlessOptions } = defaults
      const options =
        disk === undefined ? defaults : { ...threadlessOptions, ...brokerOptionsForDisk(disk, defaults.clock) }
      const agent = createAgent(options, host, state)
      Object.assign(commands, agent.commands)
      return agent.broker
    }
  })
}

type StartupOptions = Pick<RunOptions, 'disk' | 'onStarted'>

/** Sets up in-memory storage if requested, and loads the STREAMBUS_APPLY file as `streambus start` does. */
async function loadStartupOptions(isMemory: boolean): Promise<StartupOptions> {
  const file = process.env['STREAMBUS_APPLY']?.trim() ?? ''
  const config = (): Promise<Config> =>
    startConfig({ environment: process.env, readFile: configFile => readFileSync(configFile) })
  const storage = isMemory ? { disk: memoryStorage((await config()).values['log.dirs']) } : {}
  if (file === '') return storage
  const { loadSpec, startupHook } = await import('@streambus/apply')
  return { ...storage, onStarted: await startupHook(loadSpec(file, process.env), await config()) }
}
