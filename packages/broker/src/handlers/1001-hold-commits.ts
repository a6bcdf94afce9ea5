// Handles HoldCommits v0: delays this coordinator's commit markers while a backup reads end offsets.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type ErrorName, Errors, holdCommitsApi } from '@streambus/protocol'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

export function holdCommitsHandler({ transactions }: Services<'transactions'>): HandlerOf<typeof holdCommitsApi> {
  const { hold } = transactions
  return handler(holdCommitsApi, async ({ holdId, release }, { access }) => {
    if (!access.isAllowed('CLUSTER_ACTION', 'CLUSTER', CLUSTER_NAME)) {
      return response('CLUSTER_AUTHORIZATION_FAILED', 'a backup requires ClusterAction on the cluster')
    }
    if (release)
      return hold.release(holdId)
        ? response('NONE')
        : response('REQUEST_TIMED_OUT', "the backup's hold on commits has expired")
    const shards = transactions.loadedShards()
    const result = await hold.begin(holdId)
    if (result === 'held') return { ...response('NONE'), shards }
    const reason =
      result === 'busy'
        ? 'another backup is holding commits'
        : 'the markers of a committed transaction are not written yet; one of its partitions may be offline'
    return response('REQUEST_TIMED_OUT', reason)
  })
}

function response(error: ErrorName, errorMessage: string | null = null): ResponseOf<typeof holdCommitsApi> {
  return { errorCode: Errors[error].code, errorMessage, shards: [] }
}
