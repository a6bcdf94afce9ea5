// The shape of a security configuration that runs on both StreamBus and Apache Kafka, and how clients probe it.
import { describeAclsApi, Errors } from '@streambus/protocol'
import { type ClientSecurity, Connection } from '@streambus/wire-client'

/** `super`: the client's principal is in super.users. `ordinary`: it has authenticated as another one. */
export type Outcome = 'rejected' | 'ordinary' | 'super'

export type Client = readonly [title: string, security: ClientSecurity, expected: Outcome]

/** The security configuration of one listener. */
export interface Configuration {
  readonly title: string
  readonly protocol: 'SSL' | 'SASL_SSL' | 'SASL_PLAINTEXT'
  /** Each setting's name gets the listener's prefix. */
  readonly settings: Readonly<Record<string, string>>
  readonly clients: readonly Client[]
}

const ANY = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }
const NO_NAMES = { resourceNameFilter: null, principalFilter: null, hostFilter: null }

export async function probe(port: number, security: ClientSecurity): Promise<Outcome> {
  let connection: Connection | undefined
  try {
    const address = { host: '127.0.0.1', port }
    connection = await Connection.open({ address, clientId: 'probe', security, connectTimeoutMs: 30_000 })
    const { errorCode } = await connection.send(describeAclsApi, { ...ANY, ...NO_NAMES })
    return errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED.code ? 'ordinary' : 'super'
  } catch (error) {
    // Neither a closed port nor a slow broker is a rejection.
    if (/^refused$|timeout/.test((error as { failure?: string }).failure ?? 'refused')) throw error
    return 'rejected'
  } finally {
    await connection?.close()
  }
}

/** The security protocol of each configuration's listener, by listener name. */
export function listenersOf(configurations: readonly Configuration[]): Record<string, string> {
  return Object.fromEntries(configurations.map(({ protocol }, at) => [`L${at}`, protocol]))
}

/** The settings of a broker with one listener for each configuration, on any free ports. */
export function listenerSettings(configurations: readonly Configuration[]): Record<string, string> {
  const listeners = Object.entries(listenersOf(configurations))
  const own = configurations.flatMap(({ settings }, at) =>
    Object.entries(settings).map(([name, value]) => [`listener.name.l${at}.${name}`, value])
  )
  return {
    ...(Object.fromEntries(own) as Record<string, string>),
    listeners: listeners.map(([name]) => `${name}://127.0.0.1:0`).join(),
    'listener.security.protocol.map': listeners.map(entry => entry.join(':')).join()
  }
}
