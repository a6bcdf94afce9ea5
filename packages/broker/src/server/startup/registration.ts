// Builds the registration that a broker sends to the controller at startup.
import { hostname } from 'node:os'
import { parseAddress } from '../../config/listeners.ts'
import type { Config } from '../../config/load.ts'
import type { BrokerInfo, Endpoint } from '../../metadata/image.ts'
import { LATEST_VERSION } from '../../rpc/table.ts'

/** Listeners on all interfaces register the host of `clusterAddress`, or the host name if that address is empty. */
export function registrationOf({ values, listeners, advertised }: Config, clusterAddress: string): BrokerInfo {
  const reached = parseAddress(clusterAddress)?.host || hostname()
  const endpoints = advertised.map(({ host, port }) => ({ host: host || reached, port }))
  return {
    nodeId: values['node.id'],
    ...(endpoints[0] ?? { host: reached, port: -1 }),
    endpoints: Object.fromEntries(listeners.map(({ name }, i) => [name, endpoints[i] as Endpoint])),
    rack: values['broker.rack'] || null,
    maxVersion: LATEST_VERSION,
    hasEpochMarker: true
  }
}
