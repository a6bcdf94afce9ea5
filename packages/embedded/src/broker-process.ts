// Spawns the process of an embedded broker, without the application's Node options and process group.
import { type ChildProcess, spawn } from 'node:child_process'
import { createRequire } from 'node:module'
import path from 'node:path'
import type { StartRequest, StartResponse } from './protocol.ts'

const ENTRY = 'bin/streambus-embedded.js'
/** Variables for the application: `node --watch` sets the first, and the others configure Kafka or its clients. */
const NOT_INHERITED = /^(WATCH_REPORT_DEPENDENCIES$|KAFKA_)/
/** Yarn's Plug'n'Play loaders, without which the broker could not be loaded. */
const YARN_LOADER = /--(?:require|experimental-loader) (?:"[^"]*\.pnp\.[\w.]+"|\S*\.pnp\.[\w.]+)/g

export interface BrokerProcess {
  readonly response: Promise<StartResponse>
  /** Closes the IPC channel, which is the broker's first lease. Without another lease, the broker shuts down. */
  release(): void
  /** Resolves to the signal or exit code, as text. */
  readonly exited: Promise<string>
}

export function spawnBroker(request: StartRequest): BrokerProcess {
  const child: ChildProcess = spawn(process.execPath, [findEntry(), request.dataDir], {
    // Ctrl-C signals the terminal's process group, but the application's workers still need the broker to finish.
    detached: true,
    windowsHide: true,
    env: brokerEnvironment(process.env),
    stdio: ['ignore', 'ignore', 'inherit', 'ipc']
  })
  const exited = new Promise<string>(resolve => {
    child.on('error', error => resolve(error.message))
    child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`))
    child.once('exit', (code, signal) => child.connected || resolve(signal ?? `exit code ${code}`))
  })
  const response = new Promise<StartResponse>(resolve => {
    child.on('message', (message: StartResponse) => resolve(message))
    void exited.then(cause => resolve({ kind: 'failed', message: `the broker's process ended (${cause})` }))
  })
  // `send` is missing if the spawn has failed for lack of file descriptors. `exited` reports every failure.
  child.send?.(request, () => {})
  const release = (): void => {
    if (child.connected) child.disconnect()
    child.unref()
  }
  return { response, release, exited }
}

/** `NODE_OPTIONS` may have `--inspect` or `--import`, which are meant for the application. */
function brokerEnvironment(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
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
      'Install the package streambus beside the bundle, or in the working directory'
  )
}
