// Handles DescribeCluster v0–2: shows the cluster's id, controller and brokers. v1: endpoint types (KIP-919). v2:
// fenced brokers, if the client requests them.
import { describeClusterApi, Errors } from '@streambus/protocol'
import { addressOf } from './advertised-brokers.ts'
import { clusterOperations, OPERATIONS_OMITTED } from './authorized-operations.ts'
import { NO_ERROR } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const BROKER_ENDPOINT_TYPE = 1
const CONTROLLER_ENDPOINT_TYPE = 2

/** Reports the broker addresses of the client's listener. */
export function describeClusterHandler(services: Services<'nodeId' | 'image'>): HandlerOf<typeof describeClusterApi> {
  const { nodeId, image } = services
  return handler(describeClusterApi, (request, { session, access }) => {
    const { endpointType, includeClusterAuthorizedOperations, includeFencedBrokers } = request
    const { clusterId, controllerId } = image
    if (endpointType !== BROKER_ENDPOINT_TYPE) {
      const error =
        endpointType === CONTROLLER_ENDPOINT_TYPE ? Errors.UNSUPPORTED_ENDPOINT_TYPE : Errors.INVALID_REQUEST
      const errorMessage = `endpoint type ${endpointType} is not supported: this listener is a broker endpoint (1)`
      return { errorCode: error.code, errorMessage, endpointType, clusterId, controllerId: -1, brokers: [] }
    }
    const listedBrokers = [...image.brokers.values()].filter(({ isFenced }) => includeFencedBrokers || !isFenced)
    const brokers = listedBrokers.map(broker => {
      const { host, port } = addressOf(broker, session, { nodeId, image })
      return { brokerId: broker.nodeId, host, port, rack: broker.rack, isFenced: broker.isFenced }
    })
    const clusterAuthorizedOperations = includeClusterAuthorizedOperations
      ? clusterOperations(access)
      : OPERATIONS_OMITTED
    return { ...NO_ERROR, endpointType, clusterId, controllerId, brokers, clusterAuthorizedOperations }
  })
}
