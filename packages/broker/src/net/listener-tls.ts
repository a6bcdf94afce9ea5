// Builds the TLS configuration of one listener from its settings. Loaded only by brokers that use TLS.
import { createHash } from 'node:crypto'
import type { Clock, Disk } from '@streambus/base'
import { withoutExpiry } from '@streambus/base/certificates'
import { type Keystore, readKeystore } from '@streambus/base/keystore'
import type { ListenerValues } from '../config/listener-settings.ts'
import { ANONYMOUS } from '../security/session.ts'
import { subjectOf } from '../security/tls/distinguished-name.ts'
import { certificatesIn, readMaterial, TlsProblem } from '../security/tls/material.ts'
import { principalMapper } from '../security/tls/principal-mapping.ts'
import type { CertificateExpiries, HandshakeReporter } from './connection-reporter.ts'
import { TlsAcceptor, type TlsAcceptorOptions } from './tls-acceptor.ts'

/** Enough for a keystore and a truststore, before and after a change. */
const CACHED_STORES_MAX = 4
const NO_REPORTER: HandshakeReporter = { ended() {}, connections() {} }

export interface TlsState {
  readonly options: TlsAcceptorOptions
  /** Changes whenever the configuration does. */
  readonly fingerprint: string
  readonly expiries: CertificateExpiries
}

/** All methods throw TlsProblem. */
export class ListenerTls {
  readonly #listener: string
  readonly #host: { readonly disk: Disk; readonly clock: Clock }
  readonly #requiresMapping: boolean
  /** Caches parsed keystores: key derivation takes tens of milliseconds, and the files are reread every ten seconds. */
  readonly #keystoreCache = new Map<string, Keystore>()

  /** `requiresMapping`: the certificate is the client's only identity, so it must match a principal mapping rule. */
  constructor(listener: string, host: { readonly disk: Disk; readonly clock: Clock }, requiresMapping: boolean) {
    this.#listener = listener
    this.#host = host
    this.#requiresMapping = requiresMapping
  }

  read(settings: ListenerValues): TlsState {
    return this.#withErrorContext(() => this.#read(settings))
  }

  createAcceptor({ options }: TlsState, reporter: HandshakeReporter = NO_REPORTER): TlsAcceptor {
    return this.#withErrorContext(() => new TlsAcceptor(options, reporter, this.#host.clock))
  }

  update(acceptor: TlsAcceptor, { options }: TlsState): void {
    this.#withErrorContext(() => acceptor.replace(options))
  }

  #read(settings: ListenerValues): TlsState {
    const { disk, clock } = this.#host
    const material = readMaterial({ disk, readKeystore: (bytes, password) => this.#open(bytes, password) }, settings)
    const clientAuth = settings['ssl.client.auth']
    if (clientAuth !== 'none' && material.ca === undefined) {
      throw new TlsProblem(`ssl.client.auth is ${clientAuth}, and there is no truststore: set ssl.truststore.location`)
    }
    const anchors = certificatesIn(material.ca?.join('') ?? '', 'the truststore')
    // Accept expired trust anchors, as Java does. OpenSSL would reject them.
    const ca = anchors.map(each => (each.ca && Date.parse(each.validTo) < clock.wallMs() ? withoutExpiry(each) : each))
    const options = {
      ...material,
      ...(ca.length > 0 && { ca: ca.map(String) }),
      clientAuth,
      protocols: settings['ssl.enabled.protocols'],
      cipherSuites: settings['ssl.cipher.suites']
    }
    const rules = settings['ssl.principal.mapping.rules']
    const mapPrincipal = principalMapper(rules)
    const fallbackPrincipal = this.#requiresMapping ? null : ANONYMOUS
    return {
      options: { ...options, principalOf: ({ raw }) => mapPrincipal(subjectOf(raw)) ?? fallbackPrincipal },
      fingerprint: JSON.stringify({ ...options, rules }),
      expiries: { server: firstExpiry(certificatesIn(material.cert, 'the keystore')), truststore: firstExpiry(anchors) }
    }
  }

  #open(bytes: Buffer, password: string): Keystore {
    const key = `${createHash('sha256').update(bytes).digest('hex')} ${password}`
    const cachedStore = this.#keystoreCache.get(key)
    if (cachedStore !== undefined) return cachedStore
    if (this.#keystoreCache.size >= CACHED_STORES_MAX) this.#keystoreCache.clear()
    const store = readKeystore(bytes, password)
    this.#keystoreCache.set(key, store)
    return store
  }

  /** Adds the listener's name and an explanation to the OpenSSL errors that `run` throws. */
  #withErrorContext<T>(run: () => T): T {
    try {
      return run()
    } catch (error) {
      const { message, code = '' } = error as NodeJS.ErrnoException
      const reason =
        error instanceof TlsProblem ? message : `its key or certificate cannot be used: ${explain(code, message)}`
      throw new TlsProblem(`listener ${this.#listener}: ${reason}`)
    }
  }
}

function explain(code: string, message: string): string {
  if (/KEY_VALUES_MISMATCH/.test(code)) return 'the private key does not belong to the certificate'
  if (/BAD_DECRYPT|BAD_PASSWORD/i.test(`${code} ${message}`)) return 'the password is wrong'
  if (/MISSING_PASSPHRASE|INTERRUPTED_OR_CANCELLED/.test(code))
    return 'the private key is encrypted: set ssl.key.password'
  return message
}

function firstExpiry(certificates: readonly { readonly validTo: string }[]): number | null {
  return certificates.length === 0 ? null : Math.min(...certificates.map(({ validTo }) => Date.parse(validTo)))
}
