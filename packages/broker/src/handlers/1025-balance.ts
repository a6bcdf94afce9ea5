// Handles DescribeBalance and AlterBalance v0.
import { CLUSTER_NAME } from '@streambus/admin/acl'
import { alterBalanceApi, describeBalanceApi, Errors } from '@streambus/protocol'
import { alterBalance } from '../controller/balance/commands.ts'
import { balanceVersionProblem } from '../controller/balance/settings.ts'
import { balanceStatus, brokerLoads } from '../controller/balance/status.ts'
import { apiError, NO_ERROR } from '../controller/command-queue.ts'
import { standardError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const UNKNOWN = -1

export function describeBalanceHandler(
  services: Services<'image' | 'settings' | 'isUpToDate' | 'replicaSizes'>
): HandlerOf<typeof describeBalanceApi> {
  const { image, settings, isUpToDate, replicaSizes } = services
  return handler(describeBalanceApi, async ({ omitsSizes }, { access }) => {
    if (!access.isAllowed('DESCRIBE', 'CLUSTER', CLUSTER_NAME))
      return { ...standardError('CLUSTER_AUTHORIZATION_FAILED'), brokers: [] }
    // With stale metadata, a drain that has just begun would look complete.
    if (!(await isUpToDate())) return { ...apiError('NOT_CONTROLLER', 'there is no active controller'), brokers: [] }
    const versionProblem = balanceVersionProblem(image)
    if (versionProblem !== null) return { ...apiError('UNSUPPORTED_VERSION', versionProblem), brokers: [] }
    const loads = await brokerLoads(image, omitsSizes ? null : replicaSizes)
    const status = balanceStatus(image, settings())
    return {
      errorCode: Errors.NONE.code,
      errorMessage: null,
      ...status,
      movesLeft: status.movesLeft ?? UNKNOWN,
      bytesLeft: status.bytesLeft ?? UNKNOWN,
      brokers: loads.map(load => ({ ...load, sizeBytes: load.sizeBytes ?? UNKNOWN }))
    }
  })
}

export function alterBalanceHandler({ controller }: Services<'controller'>): HandlerOf<typeof alterBalanceApi> {
  return handler(alterBalanceApi, async (request, { access }) => {
    if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) return standardError('CLUSTER_AUTHORIZATION_FAILED')
    const { errorCode, errorMessage } = await controller.execute(
      'reassign',
      () => {
        const plan = alterBalance(controller.image, request)
        return 'errorCode' in plan ? { records: [], respond: () => plan } : { records: plan, respond: () => NO_ERROR }
      },
      rejection => rejection
    )
    return { errorCode, errorMessage: errorMessage || null }
  })
}
