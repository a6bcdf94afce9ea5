// Handles BeginTopicRestore, ListTopicRestores and EndTopicRestore v0: creates, lists and publishes hidden topics.
import { CLUSTER_NAME } from '@streambus/admin/acl'
import { beginTopicRestoreApi, endTopicRestoreApi, listTopicRestoresApi, ZERO_UUID } from '@streambus/protocol'
import { CLEANUP_PAUSE, UNTIL_REMOVED } from '../config/cleanup-pause.ts'
import type { ConfigValues } from '../config/schema.ts'
import { topicValues } from '../config/topic.ts'
import { inheritedValue, isTopicSettingName } from '../config/topic-schema.ts'
import { endRestores } from '../controller/restore-commands.ts'
import { hiddenTopics } from '../metadata/hidden-topics.ts'
import { isManagedTopic } from '../metadata/topic-names.ts'
import { metadataLevelOf, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import type { Access } from '../security/access.ts'
import { storedText } from './config-changes.ts'
import { type ErrorFields, errorFields, NO_ERROR, QUOTA_EXCEEDED_ERROR, resultFields } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

export const RESTORE_DENIED = errorFields(
  'CLUSTER_AUTHORIZATION_FAILED',
  'a restore requires ClusterAction on the cluster'
)
export const NOT_HIDDEN = errorFields('TOPIC_ALREADY_EXISTS', 'the topic is complete, and clients can use it')
const NO_CONTROLLER = errorFields('NOT_CONTROLLER', 'the metadata quorum has no leader')
const RAISE_COMMAND = `streambus feature set metadata.version=${metadataLevelOf(TOPIC_RECOVERY_VERSION)}`
const VERSION_TOO_LOW = errorFields(
  'UNSUPPORTED_VERSION',
  `metadata.version is too low for a topic restore: upgrade all brokers, then run \`${RAISE_COMMAND}\``
)

/** Write is not enough, because restored records bypass the checks of Produce. */
export function mayRestore(access: Access): boolean {
  return access.isAllowed('CLUSTER_ACTION', 'CLUSTER', CLUSTER_NAME)
}

export function beginTopicRestoreHandler(
  services: Services<'controller' | 'settings' | 'isUpToDate'>
): HandlerOf<typeof beginTopicRestoreApi> {
  const { controller, settings, isUpToDate } = services
  const reject = (error: ErrorFields): ResponseOf<typeof beginTopicRestoreApi> => ({ ...error, topicId: ZERO_UUID })
  return handler(beginTopicRestoreApi, async (request, context) => {
    const { name, restoreId, partitionCount, replicationFactor, validateOnly } = request
    const { access } = context
    if (!mayRestore(access)) return reject(RESTORE_DENIED)
    if (!access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME) && !access.isAllowed('CREATE', 'TOPIC', name))
      return reject(errorFields('TOPIC_AUTHORIZATION_FAILED', 'a restore requires Create on the topic'))
    if (isManagedTopic(name))
      return reject(errorFields('INVALID_TOPIC_EXCEPTION', 'an internal topic can only be restored under another name'))
    if (!(await isUpToDate())) return reject(NO_CONTROLLER)
    // An older controller would ignore `restoreId`, and create a visible topic.
    if (controller.image.protocolVersion < TOPIC_RECOVERY_VERSION) return reject(VERSION_TOO_LOW)
    const isNew = !validateOnly && controller.image.topicByName(name) === undefined
    if (isNew && !context.mayChange(partitionCount, true)) return reject(QUOTA_EXCEEDED_ERROR)
    const configs = new Map<string, string>()
    for (const { key, value, isInherited } of request.configs)
      if (!isInherited || !isDefault(key, value, settings())) configs.set(key, storedText('topic', key, value))
    if (!validateOnly) configs.set(CLEANUP_PAUSE, UNTIL_REMOVED)
    const newTopic = { name, restoreId, partitionCount, replicationFactor, assignments: null, configs }
    const [result = NO_CONTROLLER] = await controller.createTopics([newTopic], { validateOnly })
    if ('topic' in result) return { ...NO_ERROR, topicId: result.topic.id }
    const existingTopic = controller.image.topicByName(name)
    return existingTopic?.restoreId === restoreId ? { ...NO_ERROR, topicId: existingTopic.id } : reject(result)
  })
}

function isDefault(key: string, text: string, broker: ConfigValues): boolean {
  if (!isTopicSettingName(key)) return false
  return String(topicValues(new Map([[key, text]]), broker)[key]) === String(inheritedValue(key, broker))
}

export function listTopicRestoresHandler({
  image,
  isUpToDate
}: Services<'image' | 'isUpToDate'>): HandlerOf<typeof listTopicRestoresApi> {
  const empty = { clusterId: '', brokerCount: 0, topics: [] }
  return handler(listTopicRestoresApi, async (_, { access }) => {
    // Describe is enough for `doctor`, as it is for DescribeLogDirs, which also names all topics.
    if (!access.wouldAllow('DESCRIBE', 'CLUSTER', CLUSTER_NAME) && !mayRestore(access))
      return { ...RESTORE_DENIED, ...empty }
    if (!(await isUpToDate())) return { ...NO_CONTROLLER, ...empty }
    const topics = hiddenTopics(image).map(({ name, id: topicId, restoreId = '', partitions }) => {
      return { name, topicId, restoreId, leaderIds: partitions.map(({ leader }) => leader) }
    })
    return { ...NO_ERROR, clusterId: image.clusterId, brokerCount: image.brokers.size, topics }
  })
}

export function endTopicRestoreHandler({
  controller,
  isUpToDate
}: Services<'controller' | 'isUpToDate'>): HandlerOf<typeof endTopicRestoreApi> {
  return handler(endTopicRestoreApi, async ({ topics, cancel }, { access }) => {
    if (!mayRestore(access)) return RESTORE_DENIED
    // A deposed controller would take a topic that it does not know for a cancelled one.
    if (!(await isUpToDate())) return NO_CONTROLLER
    return resultFields(await endRestores(controller, topics, cancel))
  })
}
