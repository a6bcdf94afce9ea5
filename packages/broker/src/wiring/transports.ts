// Opens the doors of listeners with TLS or SASL.
import type { Disk } from '@streambus/base'
import type { ListenerAddress, Protocol } from '../config/listeners.ts'
import { clientAuthWarnings } from '../config/security-notes.ts'
import type { Commands } from '../controller/controller.ts'
import type { Door } from '../net/door.ts'
import type { AuditEvents } from '../observability/audit-events.ts'
import type { RepeatedLines } from '../observability/repeated-lines.ts'
import { dynamicLayers, LiveCertificate, type LiveCertificateOptions } from './certificate.ts'
import type { Authenticate } from './sasl.ts'

export interface LiveDoorsOptions extends Omit<LiveCertificateOptions, 'image'> {
  readonly controller: Commands
  readonly disk: Disk
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
}

export class LiveDoors {
  readonly #options: LiveDoorsOptions & Pick<LiveCertificateOptions, 'image'>
  readonly #certificates = new Map<string, LiveCertificate>()
  readonly #authenticates = new Map<string, Authenticate>()

  constructor(options: LiveDoorsOptions) {
    this.#options = { ...options, image: () => options.controller.image }
  }

  /** Rejects with a sentence for the operator. For listeners that need neither nothing is loaded. */
  async open(): Promise<void> {
    const { config, controller, log } = this.#options
    for (const warning of clientAuthWarnings(config, dynamicLayers(config, controller.image))) {
      log.named('security').warn(warning, { event: 'client_auth_ignored' })
    }
    if (config.values['scram.users.file'] !== '') await (await import('./seed-users.ts')).seedUsers(this.#options)
    for (const { name } of this.#listeners(protocol => protocol.startsWith('SASL_'))) {
      const { liveSasl } = await import('./sasl.ts')
      this.#authenticates.set(name, await liveSasl(name, { ...this.#options, image: controller.image }))
    }
    for (const { name } of this.#listeners(protocol => protocol.endsWith('SSL'))) {
      this.#certificates.set(name, await LiveCertificate.open(name, this.#options))
    }
  }

  #listeners(isMeant: (protocol: Protocol) => boolean): readonly ListenerAddress[] {
    const { listeners, protocols } = this.#options.config
    return listeners.filter((_, index) => isMeant(protocols[index] ?? 'PLAINTEXT'))
  }

  /** Null: the listener asks nobody for a name. */
  authenticateOf(listener: string): Authenticate | null {
    return this.#authenticates.get(listener) ?? null
  }

  /** Null: the listener speaks without TLS. */
  of(listener: string): Door | null {
    return this.#certificates.get(listener)?.door ?? null
  }

  /** Takes what has changed in settings, and in files that have changed since they were looked at. */
  reread(): void {
    for (const certificate of this.#certificates.values()) certificate.reread()
  }

  stop(): void {
    for (const certificate of this.#certificates.values()) certificate.stop()
  }
}
