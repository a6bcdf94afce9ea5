// Handles UnregisterBroker v0: permanently removes a broker from the cluster.
import {
  Errors,
  type UnregisterBrokerRequest,
  type UnregisterBrokerResponse,
  unregisterBrokerApi
} from '@streambus/protocol'
import type { ClusterCommands } from '../controller/cluster-commands.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { Handler } from './handler.ts'

export function unregisterBrokerHandler({
  cluster
}: {
  readonly cluster: Pick<ClusterCommands, 'unregister'>
}): Handler<UnregisterBrokerRequest, UnregisterBrokerResponse> {
  return {
    api: unregisterBrokerApi,
    async handle({ brokerId }, { access }) {
      if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) {
        const { code: errorCode, message: errorMessage } = Errors.CLUSTER_AUTHORIZATION_FAILED
        return { errorCode, errorMessage }
      }
      const { errorCode, errorMessage } = await cluster.unregister(brokerId)
      return { errorCode, errorMessage: errorMessage || null }
    }
  }
}
