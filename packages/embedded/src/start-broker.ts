// `startBroker`: validates its options, attaches to the broker, and restarts the broker whenever it exits.

import os from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { nodeClock } from '@streambus/base/node'
import { nextBackoffMs, waitAtMost } from '@streambus/base/wait'
import { checkNames, invalidOption } from '@streambus/client/check-options'
import { type ClientSettings, clientSettings } from '@streambus/client/client-settings'
import { type Attachment, attach, UNRESPONSIVE_MS_MAX } from './attach.ts'
import { type BrokerRecord, LOOPBACK, type Settings } from './protocol.ts'
import type { BrokerOptions, EmbeddedBroker, EmbeddedCredentials } from './types.ts'

const PORT_MAX = 65_535
/** All but those that tell the CLI where to connect. */
const SETTING_VARIABLE = /^STREAMBUS_(?!(BOOTSTRAP|ADMIN|COMMAND_CONFIG)$)/
const RESTART_DELAY_MS = { min: 100, max: 10_000 }
/** A broker that has run this long is restarted with the shortest delay again. */
const STABLE_MS = 10_000
/** Another process may restart the broker. The application can use it only if these are unchanged. */
const LASTING_FIELDS = ['settings', 'ports', 'credentials'] as const
/** How long a crash report waits for the exit code, which arrives just after the lease has ended. */
const EXIT_CODE_WAIT_MS = 100

/**
 * Starts a durable broker on a data directory, in a child process that is restarted if it crashes. If the directory's
 * broker is already running, even for another process, this call shares it. The broker shuts down when every caller
 * has called `stop` or has exited.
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
  const attachment = await attach({ dataDir, settings, restartPorts: null }, new AbortController().signal)
  const { record, lease } = attachment
  const differences = differencesOf(settings, record.settings)
  if (differences.length === 0) return new SupervisedBroker(dataDir, attachment, onError)
  lease.release()
  throw new Error(
    `the broker of ${dataDir} (process ${record.pid}) is running with another value of ${differences.join(', ')}: ` +
      'to change its options, first stop every process that uses it'
  )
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

/** Only names, because values may be secrets. */
function differencesOf(...both: [Settings, Settings]): string[] {
  const [own = {}, other = {}] = both.map(
    ({ config, variables, ...ports }): Record<string, unknown> => ({ ...config, ...variables, ...ports })
  )
  return Object.keys({ ...own, ...other }).filter(name => own[name] !== other[name])
}

class SupervisedBroker implements EmbeddedBroker {
  readonly bootstrap: string
  readonly adminUrl: string
  readonly dataDir: string
  readonly credentials: EmbeddedCredentials
  readonly clients: ClientSettings<'sasl_plaintext'>
  readonly closed: Promise<void>
  readonly #onError: (error: Error) => void
  readonly #stopping = new AbortController()
  #attachment: Attachment | null = null
  #restartDelayMs = RESTART_DELAY_MS.min

  constructor(dataDir: string, attachment: Attachment, onError: (error: Error) => void) {
    const { ports, adminUrl, credentials } = attachment.record
    this.bootstrap = `${LOOPBACK}:${ports.kafka}`
    this.adminUrl = adminUrl
    this.dataDir = dataDir
    this.credentials = credentials
    const clients = clientSettings([this.bootstrap], credentials)
    // A queue's first use may fall into a restart.
    this.clients = { ...clients, queue: { ...clients.queue, waitForBroker: true } }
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
    const closed = this.closed.catch(() => {})
    await waitAtMost(nodeClock, UNRESPONSIVE_MS_MAX, closed, () => this.#killHungBroker())
    await closed
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #supervise(first: Attachment): Promise<void> {
    for (
      let attachment: Attachment | null = first;
      attachment !== null;
      attachment = await this.#restart(first.record)
    ) {
      const { record, lease, exited } = attachment
      const isSame = LASTING_FIELDS.every(field => isDeepStrictEqual(record[field], first.record[field]))
      const attachedMs = performance.now()
      this.#attachment = attachment
      if (!isSame || this.#stopping.signal.aborted) lease.release()
      await lease.ended
      this.#attachment = null
      if (this.#stopping.signal.aborted) return
      if (!isSame)
        throw new Error(
          `the broker of ${this.dataDir} has other options, ports or credentials: restart the application`
        )
      if (performance.now() - attachedMs > STABLE_MS) this.#restartDelayMs = RESTART_DELAY_MS.min
      const cause = exited === null ? null : await waitAtMost(nodeClock, EXIT_CODE_WAIT_MS, exited, () => null)
      this.#reportRestart(`the broker's process ${record.pid} has ended${cause === null ? '' : ` (${cause})`}`)
    }
  }

  /** Retries with a backoff until the broker is back. Resolves to null after `stop`. */
  async #restart({ settings, ports }: BrokerRecord): Promise<Attachment | null> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const delayMs = this.#restartDelayMs
      this.#restartDelayMs = nextBackoffMs(delayMs, RESTART_DELAY_MS.max, RESTART_DELAY_MS.min)
      try {
        await sleep(delayMs, undefined, { signal })
        return await attach({ dataDir: this.dataDir, settings, restartPorts: ports }, signal)
      } catch (error) {
        if (!signal.aborted) this.#reportRestart((error as Error).message)
      }
    }
    return null
  }

  /** No acknowledged record depends on a graceful shutdown, and any other user of the broker restarts it. */
  #killHungBroker(): void {
    const { pid } = this
    if (pid === null) return
    this.#report(`the broker's process ${pid} has not shut down in ${UNRESPONSIVE_MS_MAX / 1000} s; killing it`)
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // It has just exited.
    }
  }

  #reportRestart(problem: string): void {
    this.#report(`${problem}; restarting it in ${this.#restartDelayMs / 1000} s`)
  }

  #report(message: string): void {
    // An exception in the callback is uncaught, as in an event listener, and does not end the supervision.
    process.nextTick(this.#onError, new Error(message))
  }
}
