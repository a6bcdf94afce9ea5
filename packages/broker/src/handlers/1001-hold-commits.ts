// Handles HoldCommits v0: delays this coordinator's commit markers while a backup or a standby reads end offsets.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type ErrorName, Errors, holdCommitsApi } from '@streambus/protocol'
import { STANDBY_HOLD } from '../coordinator/transaction/commit-hold.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

export function holdCommitsHandler({ transactions }: Services<'transactions'>): HandlerOf<typeof holdCommitsApi> {
  const { hold } = transactions
  return handler(holdCommitsApi, async ({ holdId, release, isPeriodic }, { access }) => {
    const holder = isPeriodic ? 'standby' : 'backup'
    if (!access.isAllowed('CLUSTER_ACTION', 'CLUSTER', CLUSTER_NAME)) {
      return response('CLUSTER_AUTHORIZATION_FAILED', `a ${holder} requires ClusterAction on the cluster`)
    }
    if (release)
      return hold.release(holdId)
        ? response('NONE')
        : response('REQUEST_TIMED_OUT', `the ${holder}'s hold on commits has expired`)
    const shards = transactions.loadedShards()
    const result = await hold.begin(holdId, isPeriodic ? STANDBY_HOLD : undefined)
    if (result === 'held') return { ...response('NONE'), shards }
    const reason =
      result === 'busy'
        ? `another ${holder} is holding commits`
        : 'the markers of a committed transaction are not written yet; one of its partitions may be offline'
    return response('REQUEST_TIMED_OUT', reason)
  })
}

function response(error: ErrorName, errorMessage: string | null = null): ResponseOf<typeof holdCommitsApi> {
  return { errorCode: Errors[error].code, errorMessage, shards: [] }
}
