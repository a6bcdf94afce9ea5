// What a broker tells the cluster of itself when it starts.
import { hostname } from 'node:os'
import type { Config } from '../config/load.ts'
import { LATEST_VERSION } from '../inter-broker/table.ts'
import type { BrokerInfo, Endpoint } from '../metadata/image.ts'

/** `ownHost`: where other brokers reach this one, for listeners on every interface; '' when it is alone. */
export function registrationOf({ values, listeners, advertised }: Config, ownHost: string): BrokerInfo {
  const reached = ownHost || hostname()
  const told = advertised.map(({ host, port }) => ({ host: host || reached, port }))
  return {
    nodeId: values['node.id'],
    ...(told[0] ?? { host: reached, port: -1 }),
    endpoints: Object.fromEntries(listeners.map(({ name }, i) => [name, told[i] as Endpoint])),
    rack: values['broker.rack'] || null,
    maxVersion: LATEST_VERSION
  }
}
