// Creates the TLS acceptors and SASL authenticators of the Kafka listeners.
import type { BrokerMetrics } from '@streambus/metrics'
import { dynamicLayers } from '../../config/dynamic.ts'
import type { ListenerAddress, Protocol } from '../../config/listeners.ts'
import { clientAuthWarnings } from '../../config/security-notes.ts'
import type { Commands } from '../../controller/controller.ts'
import type { Door } from '../../net/acceptor.ts'
import { CertificateReloader, type CertificateReloaderOptions } from '../../net/certificate-reloader.ts'
import type { AuditEvents } from '../../observability/audit/audit-events.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { bindTls } from '../../observability/metrics/security.ts'
import type { Authenticate } from './sasl.ts'

export interface ListenerSecurityOptions extends Omit<CertificateReloaderOptions, 'image' | 'probe'> {
  readonly controller: Commands
  readonly metrics: BrokerMetrics
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
}

export class ListenerSecurity {
  readonly #options: ListenerSecurityOptions & Pick<CertificateReloaderOptions, 'image'>
  readonly #certificates = new Map<string, CertificateReloader>()
  readonly #authenticates = new Map<string, Authenticate>()

  constructor(options: ListenerSecurityOptions) {
    this.#options = { ...options, image: () => options.controller.image }
  }

  /** Rejects with a message for the operator. The TLS and SASL code is loaded only if a listener needs it. */
  async open(): Promise<void> {
    const { config, controller, log } = this.#options
    for (const warning of clientAuthWarnings(config, dynamicLayers(config, controller.image))) {
      log.named('security').warn(warning, { event: 'client_auth_ignored' })
    }
    if (config.values['scram.users.file'] !== '' || (config.scramUsers ?? []).length > 0)
      await (await import('../startup/seed-users.ts')).seedUsers(this.#options)
    for (const { name } of this.#listeners(protocol => protocol.startsWith('SASL_'))) {
      const { createSasl } = await import('./sasl.ts')
      this.#authenticates.set(name, await createSasl(name, { ...this.#options, image: controller.image }))
    }
    for (const { name } of this.#listeners(protocol => protocol.endsWith('SSL'))) {
      const probe = bindTls(this.#options.metrics, log.named('net'), name)
      this.#certificates.set(name, await CertificateReloader.open(name, { ...this.#options, probe }))
    }
  }

  #listeners(isMeant: (protocol: Protocol) => boolean): readonly ListenerAddress[] {
    const { listeners, protocols } = this.#options.config
    return listeners.filter((_, index) => isMeant(protocols[index] ?? 'PLAINTEXT'))
  }

  /** Null: the listener does not use SASL. */
  authenticateOf(listener: string): Authenticate | null {
    return this.#authenticates.get(listener) ?? null
  }

  /** Null: the listener does not use TLS. */
  acceptorOf(listener: string): Door | null {
    return this.#certificates.get(listener)?.door ?? null
  }

  /** Applies changed TLS settings and files. */
  reload(): void {
    for (const certificate of this.#certificates.values()) certificate.reload()
  }

  stop(): void {
    for (const certificate of this.#certificates.values()) certificate.stop()
  }
}
