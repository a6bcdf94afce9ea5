// Spawns the process of an embedded broker, without the application's Node options and process group.
import { spawn } from 'node:child_process'
import { createRequire } from 'node:module'
import path from 'node:path'
import type { StartRequest, StartResponse } from './protocol.ts'

const ENTRY = 'bin/streambus-embedded.js'
/** `node --watch` sets the first, the second configure Kafka or its clients, and the third come from `Settings`. */
const NOT_INHERITED = /^(WATCH_REPORT_DEPENDENCIES$|KAFKA_|STREAMBUS_)/
/** Yarn's Plug'n'Play loaders, without which the broker could not be loaded. */
const YARN_LOADER = /--(?:require|experimental-loader) (?:"[^"]*\.pnp\.[\w.]+"|\S*\.pnp\.[\w.]+)/g

export interface BrokerProcess {
  readonly pid: number | undefined
  readonly response: Promise<StartResponse>
  /** Resolves to the signal or exit code, as text. */
  readonly exited: Promise<string>
  isRunning(): boolean
  /** Closes the IPC channel, which is the broker's first lease, and lets this process exit before the broker. */
  release(): void
}

/** `cancelled` closes the IPC channel. Without another lease, the broker then shuts down. */
export function spawnBroker(request: StartRequest, cancelled: AbortSignal): BrokerProcess {
  // The data directory is an argument only so that `ps` shows it.
  const child = spawn(process.execPath, [findEntry(), request.dataDir], {
    // Ctrl-C signals the terminal's process group, but the application's workers still need the broker to finish.
    detached: true,
    windowsHide: true,
    env: { ...inheritedEnvironment(process.env), ...request.settings.variables },
    stdio: ['ignore', 'ignore', 'inherit', 'ipc']
  })
  const disconnect = (): void => void (child.connected && child.disconnect())
  cancelled.addEventListener('abort', disconnect)
  const exited = new Promise<string>(resolve => {
    const onEnd = (code: number | null, signal: string | null): void => resolve(signal ?? `exit code ${code}`)
    child.on('error', error => resolve(error.message))
    // While the channel is open, it may still hold the response. After `disconnect`, Node emits no `close`.
    child.once('close', onEnd).once('exit', (code, signal) => child.connected || onEnd(code, signal))
  }).finally(() => cancelled.removeEventListener('abort', disconnect))
  const response = new Promise<StartResponse>(resolve => {
    child.on('message', (message: StartResponse) => resolve(message))
    void exited.then(cause => resolve({ kind: 'failed', message: `the broker's process ended (${cause})` }))
  })
  // `send` is missing if the spawn has failed for lack of file descriptors. `exited` reports every failure.
  child.send?.(request, () => {})
  return {
    pid: child.pid,
    response,
    exited,
    isRunning: () => child.exitCode === null && child.signalCode === null,
    release() {
      disconnect()
      child.unref()
    }
  }
}

/** `NODE_OPTIONS` may have `--inspect` or `--import`, which are meant for the application. */
function inheritedEnvironment(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const inherited = Object.entries(environment).filter(([name]) => !NOT_INHERITED.test(name))
  return { ...Object.fromEntries(inherited), NODE_OPTIONS: environment['NODE_OPTIONS']?.match(YARN_LOADER)?.join(' ') }
}

/** A bundler moves this code away from the package, so the entry is also looked up by the package's name. */
function findEntry(): string {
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
  throw new Error(
    "the broker's files are missing: it runs from node_modules/streambus, which a bundle does not contain. " +
      'Install the package streambus, with all its files, beside the bundle or in the working directory'
  )
}
