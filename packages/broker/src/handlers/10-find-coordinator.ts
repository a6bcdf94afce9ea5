// Handles FindCoordinator v0–6: returns the coordinator of a group or a transactional id. v1: key types other than
// group. v4: many keys per request. Old librdkafka versions enable LZ4 only if the broker advertises this API.
import { Errors, findCoordinatorApi } from '@streambus/protocol'
import type { InternalTopic } from '../coordinator/runtime/internal-topic.ts'
import type { Access } from '../security/access.ts'
import { addressOf } from './advertised-brokers.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

const GROUP_KEY_TYPE = 0
const TRANSACTION_KEY_TYPE = 1
const NO_NODE = { nodeId: -1, host: '', port: -1 }
const NOT_AVAILABLE = { ...NO_NODE, errorCode: Errors.COORDINATOR_NOT_AVAILABLE.code }
const BATCHED_VERSION = 4

type Coordinator = Omit<NonNullable<ResponseOf<typeof findCoordinatorApi>['coordinators']>[number], 'key'>

export function findCoordinatorHandler(
  services: Services<'settled' | 'nodeId' | 'image' | 'offsetsTopic' | 'transactions'>
): HandlerOf<typeof findCoordinatorApi> {
  const { settled, nodeId, image, offsetsTopic, transactions } = services
  const topics = new Map([
    [GROUP_KEY_TYPE, offsetsTopic],
    [TRANSACTION_KEY_TYPE, transactions.topic]
  ])
  return handler(findCoordinatorApi, async (request, { apiVersion, session, access }) => {
    await settled()
    const { keyType } = request
    const isBatched = apiVersion >= BATCHED_VERSION
    const keys = isBatched ? request.coordinatorKeys : [request.key]
    const denials = keys.map(key => authorizationError(access, keyType, key))
    const topic = denials.includes(null) ? topics.get(keyType) : undefined
    const problem = topic === undefined ? unknownTypeError(keyType) : await ensureTopic(topic)
    const findCoordinator = (key: string): Coordinator => {
      const broker = image.brokers.get(topic?.coordinatorOf(key) ?? -1)
      if (problem !== null || broker === undefined) return problem ?? { ...NOT_AVAILABLE, errorMessage: null }
      const { host, port } = addressOf(broker, session, { nodeId, image })
      return { nodeId: broker.nodeId, host, port, errorCode: Errors.NONE.code, errorMessage: null }
    }
    const coordinators = keys.map((key, i) => ({ key, ...(denials[i] ?? findCoordinator(key)) }))
    if (isBatched) return { coordinators }
    const { key: _, ...coordinator } = coordinators[0] as (typeof coordinators)[number]
    return coordinator
  })
}

function authorizationError(access: Access, keyType: number, key: string): Coordinator | null {
  const errorResponse = (errorCode: number): Coordinator => ({ ...NO_NODE, errorCode, errorMessage: null })
  if (keyType === GROUP_KEY_TYPE && !access.isAllowed('DESCRIBE', 'GROUP', key)) {
    return errorResponse(Errors.GROUP_AUTHORIZATION_FAILED.code)
  }
  if (keyType === TRANSACTION_KEY_TYPE && !access.isAllowed('DESCRIBE', 'TRANSACTIONAL_ID', key)) {
    return errorResponse(Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code)
  }
  return null
}

function unknownTypeError(keyType: number): Coordinator {
  const errorMessage = `coordinator type ${keyType} is not supported; use 0 (group) or 1 (transaction)`
  return { ...NO_NODE, errorCode: Errors.INVALID_REQUEST.code, errorMessage }
}

/** Creates the coordinator's internal topic on first use. Returns an error response, or null if the topic exists. */
async function ensureTopic(topic: InternalTopic): Promise<Coordinator | null> {
  const error = await topic.ensure()
  return error === 'NONE' ? null : { ...NOT_AVAILABLE, errorMessage: `${topic.name} cannot be created: ${error}` }
}
