// Handles UnregisterBroker v0: permanently removes a broker from the cluster.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { unregisterBrokerApi } from '@streambus/protocol'
import { standardError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function unregisterBrokerHandler({ cluster }: Services<'cluster'>): HandlerOf<typeof unregisterBrokerApi> {
  return handler(unregisterBrokerApi, async ({ brokerId }, { access }) => {
    if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) return standardError('CLUSTER_AUTHORIZATION_FAILED')
    const { errorCode, errorMessage } = await cluster.unregister(brokerId)
    return { errorCode, errorMessage: errorMessage || null }
  })
}
