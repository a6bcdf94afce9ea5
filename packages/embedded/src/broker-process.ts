// Spawns, finds and kills the process of an embedded broker.
import { spawn } from 'node:child_process'
import { readlinkSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Socket } from 'node:net'
import path from 'node:path'
import type { Timer } from '@streambus/base'
import { nodeSystem } from '@streambus/base/node'
import { hasWorkingDirectory } from './application.ts'
import { afterSilence, onLines } from './lease.ts'
import {
  type BrokerRecord,
  identityOf,
  readRecord,
  type StartHeartbeat,
  type StartRequest,
  type StartResponse,
  UNRESPONSIVE_MS_MAX
} from './protocol.ts'

const ENTRY = 'bin/streambus-embedded.js'
/**
 * The variables that the broker does not inherit: the one that `node --watch` sets, those for Kafka or its clients, and
 * the STREAMBUS_ variables, which it gets through `Settings`.
 */
const NOT_INHERITED = /^(WATCH_REPORT_DEPENDENCIES$|KAFKA_|STREAMBUS_)/
/** Yarn's Plug'n'Play loaders, without which the broker could not be loaded. */
const YARN_LOADER = /--(?:require|experimental-loader) (?:"[^"]*\.pnp\.[\w.]+"|\S*\.pnp\.[\w.]+)/g

export interface BrokerProcess {
  readonly response: Promise<StartResponse>
  isRunning(): boolean
  /** Closes the IPC channel, which is the broker's first lease, and lets this process exit before the broker. */
  release(): void
}

/**
 * `cancelled` closes the IPC channel. Without another lease, the broker then shuts down. `onLog` receives its stderr:
 * the log until the first lease, and what Node prints in a crash.
 */
export function spawnBroker(
  request: StartRequest,
  cancelled: AbortSignal,
  onLog: (line: string) => void
): BrokerProcess {
  const entry = request.application?.entry ?? null
  if (entry === null) {
    throw new Error(
      "the broker's files are missing: it runs from node_modules/streambus, which a bundle does not contain. " +
        'Install the package streambus, with all its files, beside the bundle or in the working directory'
    )
  }
  // The data directory is an argument only so that `ps` shows it.
  const child = spawn(process.execPath, [entry, request.dataDir, '--launch'], {
    // Ctrl-C signals the terminal's process group, but the application's workers still need the broker to finish.
    detached: true,
    windowsHide: true,
    ...(!hasWorkingDirectory() && { cwd: path.parse(request.dataDir).root }),
    env: { ...inheritedEnvironment(process.env), ...request.settings.variables },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc']
  })
  // `stderr` and `send` are missing if the spawn has failed for lack of file descriptors.
  const stderr = child.stderr as Socket | null
  if (stderr) onLines(stderr.on('error', ignore), onLog)
  child.send?.(request, ignore)
  const disconnect = (): void => void (child.connected && child.disconnect())
  cancelled.addEventListener('abort', disconnect)
  let silence: Timer | undefined
  const response = new Promise<StartResponse>(resolve => {
    const fail = (cause: string): void => resolve({ kind: 'failed', message: `the broker's process ended (${cause})` })
    const onExit = (): void => fail(child.signalCode ?? `exit code ${child.exitCode}`)
    child.on('error', error => fail(error.message))
    child.on('message', (message: StartHeartbeat | StartResponse) => {
      if (message.kind !== 'starting') return resolve(message)
      silence?.cancel()
      // The limit is longer than a running broker's, because each new start would repeat a slow recovery.
      silence = afterSilence(UNRESPONSIVE_MS_MAX, () => {
        killBroker(message.pid)
        fail(`killed, because it has not responded for ${UNRESPONSIVE_MS_MAX / 1000} s`)
      })
    })
    // While the channel is open, it may still hold the response.
    child.once('exit', () => (child.connected ? child.once('disconnect', onExit) : onExit()))
  }).finally(() => {
    silence?.cancel()
    cancelled.removeEventListener('abort', disconnect)
  })
  return {
    response,
    isRunning: () => child.exitCode === null && child.signalCode === null,
    release() {
      disconnect()
      child.unref()
      stderr?.unref()
    }
  }
}

/** The record of the directory's broker, unless that broker has exited. Another program may then have its ports. */
export function runningRecord(dataDir: string): BrokerRecord | null {
  const record = readRecord(dataDir)
  const isOwn = record?.directory !== undefined && record.directory === identityOf(dataDir)
  return isOwn && isBrokerProcess(record.pid) ? record : null
}

/** A pid may have been reused, belong to a zombie, or be that of another container. */
export function isBrokerProcess(pid: number): boolean {
  const command = nodeSystem.read(`/proc/${pid}/cmdline`)
  return command === null ? signal(pid, 0) : command.includes(path.basename(ENTRY))
}

/** Whether this process can reach the other one's loopback ports, and knows it by the pid in its record. */
export function sharesNamespaces(pid: number): boolean {
  const namespaces = (of: number | 'self'): string =>
    ['net', 'pid'].map(kind => readlinkSync(`/proc/${of}/ns/${kind}`)).join()
  try {
    return namespaces(pid) === namespaces('self')
  } catch {
    // The process has just exited.
    return true
  }
}

/** No acknowledged record depends on a graceful shutdown. */
export function killBroker(pid: number): void {
  if (isBrokerProcess(pid)) signal(pid, 'SIGKILL')
}

function signal(pid: number, name: 0 | 'SIGKILL'): boolean {
  try {
    return process.kill(pid, name)
  } catch {
    return false
  }
}

function ignore(): void {}

/** `NODE_OPTIONS` may have `--inspect` or `--import`, which are meant for the application. */
function inheritedEnvironment(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const inherited = Object.entries(environment).filter(([name]) => !NOT_INHERITED.test(name))
  return { ...Object.fromEntries(inherited), NODE_OPTIONS: environment['NODE_OPTIONS']?.match(YARN_LOADER)?.join(' ') }
}

/** A bundler moves this code away from the package, so the entry is also looked up by the package's name. */
export function findEntry(): string | null {
  const inPackage = (from: string): string => {
    const root = path.dirname(createRequire(from).resolve('streambus/package.json'))
    return createRequire(from).resolve(path.join(root, 'dist/embedded', ENTRY))
  }
  const lookups = [
    () => createRequire(import.meta.url).resolve(`../${ENTRY}`),
    () => inPackage(import.meta.url),
    () => inPackage(process.argv[1] ?? ''),
    () => inPackage(path.resolve('package.json'))
  ]
  for (const lookup of lookups) {
    try {
      return lookup()
    } catch {
      // Try the next location.
    }
  }
  return null
}
