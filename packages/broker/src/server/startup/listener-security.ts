// Creates the TLS acceptors and SASL authenticators of the Kafka listeners.

import { dynamicLayers } from '../../config/dynamic.ts'
import { clientAuthWarnings } from '../../config/listener-settings.ts'
import type { ListenerAddress, Protocol } from '../../config/listeners.ts'
import type { Commands } from '../../controller/controller.ts'
import type { Acceptor } from '../../net/acceptor.ts'
import { CertificateReloader } from '../../net/certificate-reloader.ts'
import type { Authenticate } from '../../net/listener-sasl.ts'
import { bindAuthentication, bindScramUsers, bindTls, jwksFailureLines } from '../../observability/metrics/security.ts'
import type { BrokerContext } from '../wiring/context.ts'

export class ListenerSecurity {
  readonly #context: BrokerContext
  readonly #controller: Commands
  readonly #certificateReloaders = new Map<string, CertificateReloader>()
  readonly #authenticators = new Map<string, Authenticate>()

  constructor(context: BrokerContext, controller: Commands) {
    this.#context = context
    this.#controller = controller
  }

  /** Rejects with a message for the operator. The TLS and SASL code is loaded only if a listener needs it. */
  async open(): Promise<void> {
    const { config, disk, clock, tasks, log, metrics } = this.#context
    const controller = this.#controller
    for (const warning of clientAuthWarnings(config, dynamicLayers(config, controller.image))) {
      log.named('security').warn(warning, { event: 'client_auth_ignored' })
    }
    if (config.values['scram.users.file'] !== '' || (config.scramUsers ?? []).length > 0)
      await (await import('./seed-users.ts')).seedUsers({ config, disk, log, controller })
    for (const { name } of this.#listeners(protocol => protocol.startsWith('SASL_'))) {
      this.#authenticators.set(name, await this.openSasl(name, { isHttp: false }))
      bindScramUsers(metrics, () => controller.image.scramUsers.size)
    }
    for (const { name } of this.#listeners(protocol => protocol.endsWith('SSL'))) {
      const reporter = bindTls(metrics, log.named('net'), name)
      const options = { config, disk, clock, tasks, reporter, image: () => controller.image }
      this.#certificateReloaders.set(name, await CertificateReloader.open(name, options))
    }
  }

  /** Rejects with a message for the operator. */
  async openSasl(listener: string, { isHttp }: { readonly isHttp: boolean }): Promise<Authenticate> {
    const { config, disk, clock, log, metrics, repeated, audit } = this.#context
    const { createSasl } = await import('../../net/listener-sasl.ts')
    return createSasl(listener, {
      config,
      disk,
      clock,
      isHttp,
      image: this.#controller.image,
      onJwksFailure: jwksFailureLines({ clock, log, metrics, repeated }, listener),
      reporterOf: (session, isUser) =>
        bindAuthentication(metrics, { log, repeated, audit }, { ...session, listener, isUser })
    })
  }

  #listeners(matches: (protocol: Protocol) => boolean): readonly ListenerAddress[] {
    const { listeners, protocols } = this.#context.config
    return listeners.filter((_, index) => matches(protocols[index] ?? 'PLAINTEXT'))
  }

  /** The listener's SASL authenticator, or null if it does not use SASL. */
  authenticateOf(listener: string): Authenticate | null {
    return this.#authenticators.get(listener) ?? null
  }

  /** The listener's TLS acceptor, or null if it does not use TLS. */
  acceptorOf(listener: string): Acceptor | null {
    return this.#certificateReloaders.get(listener)?.acceptor ?? null
  }

  /** Applies changed TLS settings and files. */
  reload(): void {
    for (const reloader of this.#certificateReloaders.values()) reloader.reload()
  }

  stop(): void {
    for (const reloader of this.#certificateReloaders.values()) reloader.stop()
  }
}
