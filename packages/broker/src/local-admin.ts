// Unrestricted admin access to a running broker from its own process, whatever its listeners require.
import { assert, type Clock } from '@streambus/base'
import type { Broker } from './broker.ts'
import type { SchemaRoute } from './http/schema-registry/schema-route.ts'
import type { LocalConnection } from './net/pipeline/local-connection.ts'
import type { Log } from './observability/logs/log.ts'
import { hasPassword, type ScramMechanism } from './security/sasl/scram-credential.ts'

export interface LocalAdmin {
  readonly clock: Clock
  readonly log: Log
  readonly send: LocalConnection['send']
  readonly handleSchemaRequest: SchemaRoute['handle']
  readonly hasPassword: (user: string, mechanism: ScramMechanism, password: string) => Promise<boolean>
  /** The number of registered brokers, including those that are down. */
  readonly registeredBrokerCount: () => number
}

/** The audit log attributes the changes to this principal. No client can have the principal type `Broker`. */
const SESSION = { principal: 'Broker:apply', host: '127.0.0.1', listener: 'LOCAL', isUnrestricted: true }

export function localAdmin({ parts, schemas }: Broker, clock: Clock, log: Log): LocalAdmin {
  assert(parts !== null, 'the broker is running')
  const connection = parts.connector.connect(SESSION, 'streambus-apply')
  const { controller } = parts
  return {
    clock,
    log,
    send: (api, body) => connection.send(api, body),
    handleSchemaRequest: request => schemas.route.handle(request),
    async hasPassword(user, mechanism, password) {
      const credential = controller.image.scramUsers.find(user, mechanism)
      return credential !== undefined && hasPassword(mechanism, credential, password)
    },
    registeredBrokerCount: () => controller.image.brokers.size
  }
}
