// Keeps the TLS configuration of one port current: applies changed files and settings while the broker runs.
import type { Clock, Disk } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import { dynamicLayers } from '../config/dynamic.ts'
import { type DynamicLayers, type ListenerValues, protocolOf, resolveListener } from '../config/listener-settings.ts'
import type { Config } from '../config/load.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { TlsProblem } from '../security/tls/material.ts'
import type { TlsReporter } from './connection-reporter.ts'
import type { ListenerTls, TlsState } from './listener-tls.ts'
import type { TlsAcceptor } from './tls-acceptor.ts'

/** How often the files are read again. */
const RELOAD_INTERVAL_MS = 10_000
const TLS_SETTING = /(^|\.)ssl\./
/** Matches the keystore settings. The other TLS settings determine which clients may connect. */
const KEYSTORE_SETTING = /(^|\.)ssl\.(keystore|key)\./

export interface CertificateReloaderOptions {
  readonly config: Config
  /** Returns the metadata image, or null during startup and shutdown. */
  readonly image: () => MetadataImage | null
  readonly disk: Disk
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly reporter: TlsReporter
}

export class CertificateReloader {
  readonly acceptor: TlsAcceptor
  readonly #listener: string
  readonly #options: CertificateReloaderOptions
  readonly #tls: ListenerTls
  readonly #reporter: TlsReporter
  #state: TlsState
  /** The error of the last reload, kept so that a repeated error is logged only once. */
  #problem: string | null = null
  readonly #task: PeriodicTask
  #hasSeenMetadata = false
  #isProvisional: boolean

  private constructor(listener: string, options: CertificateReloaderOptions, tls: ListenerTls) {
    this.#listener = listener
    this.#options = options
    this.#tls = tls
    this.#reporter = options.reporter
    this.#state = this.#initialState()
    this.#isProvisional = options.image() === null
    this.acceptor = tls.createAcceptor(this.#state, this.#reporter)
    this.#reporter.certificates(this.#state.expiries)
    this.#task = options.tasks.repeat(
      { name: 'certificate_reload', isCritical: false, intervalMs: RELOAD_INTERVAL_MS },
      () => this.reload()
    )
  }

  /** Loads the listener's TLS configuration. Rejects with a message for the operator. */
  static async open(listener: string, options: CertificateReloaderOptions): Promise<CertificateReloader> {
    return new CertificateReloader(listener, options, await listenerTls(listener, options))
  }

  /** Whether the port opened before the metadata was loaded, and has not applied any dynamic settings yet. */
  get isProvisional(): boolean {
    return this.#isProvisional
  }

  /** Applies what has changed in files and settings. An unusable change leaves the listener as it is. */
  reload(): void {
    const { config, image } = this.#options
    // The image is unavailable during shutdown, but the HTTP ports are still open and must keep their settings.
    if (image() === null && this.#hasSeenMetadata) return
    this.#hasSeenMetadata ||= image() !== null
    try {
      const layers = dynamicLayers(config, image())
      const isFirstDynamicLoad = this.#isProvisional && hasTlsSettings(layers)
      const state = isFirstDynamicLoad ? this.#initialState() : this.#tls.read(this.#settings(layers))
      const isChanged = state.fingerprint !== this.#state.fingerprint
      if (isChanged) this.#tls.update(this.acceptor, state)
      if (image() !== null) this.#isProvisional = false
      if (!isChanged) return
      this.#state = state
      this.#problem = null
      this.#reporter.certificates(state.expiries)
      this.#reporter.reloaded()
    } catch (error) {
      this.#report(error)
    }
  }

  stop(): void {
    this.#task.stop()
  }

  /**
   * Falls back to the static keystore if the dynamic one is unusable, because only a running broker can correct a
   * dynamic setting. The truststore and ssl.client.auth never fall back, because that could admit more clients.
   */
  #initialState(): TlsState {
    const { broker, clusterDefault } = dynamicLayers(this.#options.config, this.#options.image())
    const loadState = (layers: DynamicLayers): TlsState => {
      const state = this.#tls.read(this.#settings(layers))
      this.#tls.createAcceptor(state)
      return state
    }
    try {
      return loadState({ broker, clusterDefault })
    } catch (error) {
      if (![...broker.keys(), ...clusterDefault.keys()].some(name => KEYSTORE_SETTING.test(name))) throw error
      const state = loadState({ broker: withoutKeystore(broker), clusterDefault: withoutKeystore(clusterDefault) })
      this.#report(error)
      return state
    }
  }

  #settings(layers: DynamicLayers): ListenerValues {
    return resolveListener(this.#options.config, layers, this.#listener)
  }

  #report(error: unknown): void {
    if (!(error instanceof TlsProblem)) throw error
    if (error.message === this.#problem) return
    this.#problem = error.message
    this.#reporter.reloadFailed(error.message)
  }
}

/** Loads the TLS code lazily, because a broker without TLS does not need it. */
export async function listenerTls(
  listener: string,
  { config, disk, clock }: Pick<CertificateReloaderOptions, 'config' | 'disk' | 'clock'>
): Promise<ListenerTls> {
  const { ListenerTls: Tls } = await import('./listener-tls.ts')
  return new Tls(listener, { disk, clock }, !hasLogin(config, listener))
}

/** Whether the listener requires SASL or a password. If not, only a certificate identifies the client. */
function hasLogin(config: Config, listener: string): boolean {
  const protocol = protocolOf(config, listener)
  if (protocol !== null) return protocol !== 'SSL'
  const { values } = config
  return listener === 'ADMIN' ? values['admin.users'].length > 0 : values['schema.registry.login.required']
}

export function hasTlsSettings({ broker, clusterDefault }: DynamicLayers): boolean {
  return [...broker.keys(), ...clusterDefault.keys()].some(name => TLS_SETTING.test(name))
}

function withoutKeystore(layer: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map([...layer].filter(([name]) => !KEYSTORE_SETTING.test(name)))
}
