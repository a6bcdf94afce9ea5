// `startBroker`: validates its options, attaches to the broker, and restarts the broker whenever it exits or hangs.
import { Console } from 'node:console'
import os from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { nextBackoffMs } from '@streambus/base/wait'
import { checkNames, invalidOption } from '@streambus/client/check-options'
import { type ClientSettings, clientSettings } from '@streambus/client/client-settings'
import { describeApplication, differencesOf } from './application.ts'
import { type Attachment, type AttachOptions, attach } from './attach.ts'
import { findEntry, killBroker } from './broker-process.ts'
import { checkLocation } from './data-location.ts'
import { type LeaseEnd, SILENCE_MS_MAX } from './lease.ts'
import { type BrokerRecord, LOOPBACK, type Ports, type Settings } from './protocol.ts'
import type { BrokerOptions, EmbeddedBroker, EmbeddedCredentials } from './types.ts'

const PORT_MAX = 65_535
/** All but those that tell the CLI where to connect. */
const SETTING_VARIABLE = /^STREAMBUS_(?!(BOOTSTRAP|ADMIN|COMMAND_CONFIG)$)/
const RESTART_DELAY_MS = { min: 100, max: 10_000 }
/** A broker that has run this long is restarted with the shortest delay again. */
const STABLE_MS = 10_000
/** After a handover, further broker processes would only slow down the successor's start. */
const SUCCESSOR_WAIT_MS = 2_000

/** One call of `startBroker`. */
interface Caller {
  readonly dataDir: string
  readonly settings: Settings
  /** As in `Application`. */
  readonly sinceMs: number
}

/**
 * Starts a durable broker on a data directory, in a process that is restarted if it crashes or hangs. If the
 * directory's broker is already running, even for another process, this call shares it, or replaces it if its release
 * or options differ. The broker shuts down when every caller has called `stop` or has exited.
 */
export async function startBroker(options: BrokerOptions): Promise<EmbeddedBroker> {
  const otherRuntime = ['Bun', 'Deno'].find(name => process.versions[name.toLowerCase()] !== undefined)
  if (otherRuntime !== undefined) throw new Error(`${otherRuntime} is not supported: startBroker needs Node`)
  checkNames('startBroker', options, ['dataDir', 'port', 'adminPort', 'config', 'onError'])
  // oxlint-disable-next-line no-console -- an application without onError must still see its errors
  const { dataDir: directory, onError = console.error } = options
  if (typeof directory !== 'string' || directory.trim() === '') throw invalidOption('dataDir', directory, 'a path')
  if (typeof onError !== 'function') throw invalidOption('onError', onError, 'a function')
  const dataDir = path.resolve(directory.replace(/^~(?=$|[\\/])/, os.homedir))
  const settings = settingsOf(options)
  checkLocation(dataDir, warn)
  const caller = { dataDir, settings, sinceMs: Number(process.hrtime.bigint()) / 1e6 }
  const attachment = await attachAs(caller, null, { cancelled: new AbortController().signal, patienceMs: 0 })
  const { record, lease } = attachment
  const differences = differencesOf(settings, record.settings)
  const obstacle = differences.length === 0 ? null : obstacleTo(settings, record)
  if (obstacle === null) return new SupervisedBroker(caller, attachment, onError)
  lease.release()
  throw new Error(
    `the broker of ${dataDir} (process ${record.pid}) is running with another value of ${differences.join(', ')}, ` +
      `and ${obstacle}: deploy with the same options first, or stop every process that uses it`
  )
}

/** Why a caller cannot use a broker with other settings until that broker retires. */
function obstacleTo({ port }: Settings, { application, ports }: BrokerRecord): string | null {
  if (application === undefined) return 'its release cannot hand over'
  if (findEntry() === null) return 'this bundle lacks the package'
  return port === null || port === ports.kafka ? null : 'this call cannot use its port'
}

function attachAs(
  { dataDir, settings, sinceMs }: Caller,
  restartPorts: Ports | null,
  options: Omit<AttachOptions, 'onLog'>
): Promise<Attachment> {
  const application = describeApplication(findEntry(), settings, sinceMs)
  // pm2 intercepts `process.stderr.write`, and a Console ignores the errors of a closed pipe.
  const stderr = new Console(process.stderr)
  const request = { dataDir, settings, restartPorts, application, isTerminal: process.stderr.isTTY }
  return attach(request, { ...options, onLog: text => stderr.error('%s', text) })
}

function warn(message: string): void {
  process.emitWarning(message, 'StreamBusWarning')
}

function settingsOf({ port, adminPort, config = {} }: BrokerOptions): Settings {
  if (Object.prototype.toString.call(config) !== '[object Object]') throw invalidOption('config', config, 'an object')
  const entries = Object.entries(config).filter(([, value]) => value !== undefined)
  for (const [name, value] of entries) {
    if (['string', 'number', 'boolean'].includes(typeof value)) continue
    throw invalidOption(`config['${name}']`, value, 'a string, a number or a boolean')
  }
  return {
    port: portOf('port', port),
    adminPort: portOf('adminPort', adminPort),
    config: Object.fromEntries(entries.map(([name, value]) => [name, String(value)])),
    variables: Object.fromEntries(Object.entries(process.env).filter(([name]) => SETTING_VARIABLE.test(name)))
  }
}

function portOf(name: string, port: number | undefined): number | null {
  if (port === undefined) return null
  if (Number.isInteger(port) && port >= 1 && port <= PORT_MAX) return port
  throw invalidOption(name, port, `an integer from 1 to ${PORT_MAX}, or undefined for a free port`)
}

class SupervisedBroker implements EmbeddedBroker {
  readonly bootstrap: string
  adminUrl: string
  readonly dataDir: string
  readonly credentials: EmbeddedCredentials
  readonly clients: ClientSettings<'sasl_plaintext'>
  readonly closed: Promise<void>
  readonly #caller: Caller
  readonly #onError: (error: Error) => void
  readonly #stopping = new AbortController()
  #attachment: Attachment | null = null
  #restartDelayMs = RESTART_DELAY_MS.min

  constructor(caller: Caller, attachment: Attachment, onError: (error: Error) => void) {
    const { ports, adminUrl, credentials } = attachment.record
    this.bootstrap = `${LOOPBACK}:${ports.kafka}`
    this.adminUrl = adminUrl
    this.dataDir = caller.dataDir
    this.credentials = credentials
    const clients = clientSettings([this.bootstrap], credentials)
    // A queue's first use may fall into a restart.
    this.clients = { ...clients, queue: { ...clients.queue, waitForBroker: true } }
    this.#caller = caller
    this.#onError = onError
    this.closed = this.#supervise(attachment)
  }

  get pid(): number | null {
    return this.#attachment?.record.pid ?? null
  }

  // An arrow function, so that it can be passed as a callback.
  readonly stop = async (): Promise<void> => {
    this.#stopping.abort()
    this.#attachment?.lease.release()
    await this.closed.catch(() => {})
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #supervise(first: Attachment): Promise<void> {
    const { signal } = this.#stopping
    for (let attachment: Attachment | null = first; attachment !== null;) {
      const { record, lease } = attachment
      const isUsable = this.#adopt(record, first.record)
      const attachedMs = performance.now()
      this.#attachment = attachment
      if (!isUsable || signal.aborted) lease.release()
      const end = await lease.ended
      this.#attachment = null
      if (performance.now() - attachedMs > STABLE_MS) this.#restartDelayMs = RESTART_DELAY_MS.min
      if (end === 'hung') {
        this.#report(`the broker's process ${record.pid} has not responded for ${SILENCE_MS_MAX / 1000} s; killing it`)
        killBroker(record.pid)
      }
      if (signal.aborted) return
      if (!isUsable) throw new Error(`the broker of ${this.dataDir} has another port or login: restart the application`)
      if (end === 'closed') this.#reportRestart(`the broker's process ${record.pid} has ended`)
      attachment = await this.#restart(end, record.ports)
    }
  }

  /** Another process may have started this broker. Returns whether the application's clients can use it. */
  #adopt({ ports, credentials, adminUrl, settings }: BrokerRecord, first: BrokerRecord): boolean {
    if (ports.kafka !== first.ports.kafka || !isDeepStrictEqual(credentials, first.credentials)) return false
    this.adminUrl = adminUrl
    const names = differencesOf(this.#caller.settings, settings).join(', ')
    if (names !== '')
      warn(`the broker of ${this.dataDir} has another caller's value of ${names}, until that caller stops`)
    return true
  }

  /** Retries with a backoff until the broker is back. Resolves to null after `stop`. */
  async #restart(end: LeaseEnd, lastPorts: Ports): Promise<Attachment | null> {
    const { signal: cancelled } = this.#stopping
    const ports = { ...lastPorts, admin: this.#caller.settings.adminPort ?? lastPorts.admin }
    let caller = this.#caller
    for (let isPlanned = end === 'handed-over' || end === 'retired'; !cancelled.aborted; isPlanned = false) {
      try {
        if (!isPlanned) await this.#backOff()
        const patienceMs = isPlanned && end === 'handed-over' ? SUCCESSOR_WAIT_MS : 0
        return await attachAs(caller, ports, { cancelled, patienceMs })
      } catch (error) {
        if (!cancelled.aborted) this.#reportRestart((error as Error).message)
        caller = { ...caller, sinceMs: 0 }
      }
    }
    return null
  }

  #backOff(): Promise<void> {
    const delayMs = this.#restartDelayMs
    this.#restartDelayMs = nextBackoffMs(delayMs, RESTART_DELAY_MS.max, RESTART_DELAY_MS.min)
    return sleep(delayMs, undefined, { signal: this.#stopping.signal })
  }

  #reportRestart(problem: string): void {
    this.#report(`${problem}; restarting it in ${this.#restartDelayMs / 1000} s`)
  }

  #report(message: string): void {
    // An exception in the callback is uncaught, as in an event listener, and does not end the supervision.
    process.nextTick(this.#onError, new Error(message))
  }
}
