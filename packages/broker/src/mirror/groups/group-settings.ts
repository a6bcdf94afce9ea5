// Copies the settings of the source's groups.
import { readConfigs, type Sender, viaAnyBroker } from '@streambus/admin'
import { consumerGroupDescribeApi } from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { isGroupConfigName } from '../../config/group-schema.ts'
import type { ConfigAlteration, ConfigOperation } from '../../controller/controller.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { isDenied } from '../link/copy-result.ts'
import { moveOf } from './local-groups.ts'

/** A source other than Kafka may have the consumer protocol, but no group settings. */
const UNSUPPORTED_ERRORS: ReadonlySet<string> = new Set(['INVALID_REQUEST', 'UNSUPPORTED_VERSION'])

/**
 * Infers this from ConsumerGroupDescribe v1, which Kafka 4.0 added along with group settings. Simply requesting the
 * settings would make an older broker log an error each time.
 */
export async function hasGroupSettings(sender: Sender): Promise<boolean> {
  return ((await sender.versionOf(consumerGroupDescribeApi)) ?? 0) >= 1
}

/** Keeps the local settings that the source does not know. Resolves with what could not be copied. */
export async function copyGroupSettings(
  { source, image, controller }: MirrorContext,
  link: MirrorLink,
  groupIds: readonly string[]
): Promise<MirrorProblem[]> {
  const sender = viaAnyBroker(source(link))
  if (groupIds.length === 0 || !(await hasGroupSettings(sender))) return []
  const problems: MirrorProblem[] = []
  const fail = (subject: string, cause: string): void =>
    void problems.push({
      kind: 'group-settings',
      subject,
      message: `settings of group ${subject} are not copied: ${cause}`
    })
  const described = await readConfigs(sender, 'group', groupIds, (groupId, error) => {
    if (isDenied(error)) fail(groupId, `${error.message}; the mirror needs the DescribeConfigs ACL on the group`)
    else if (!(error instanceof BrokerError && UNSUPPORTED_ERRORS.has(error.errorName))) fail(groupId, error.message)
  })
  const alterations = [...described].flatMap(([groupId, configs]): ConfigAlteration[] => {
    const overrides = image.configsOf('group', groupId)
    const operations = [...configs].flatMap(([name, { value, isOwn }]): ConfigOperation[] => {
      if (!isOwn || value === null) return overrides.has(name) ? [{ do: 'delete', name }] : []
      if (isGroupConfigName(name)) return overrides.get(name) === value ? [] : [{ do: 'set', name, value }]
      fail(groupId, `StreamBus does not have ${name}; delete it at the source, or move the group`)
      return []
    })
    if (operations.length === 0 || moveOf(image, link, groupId) !== undefined) return []
    return [{ resource: 'group', name: groupId, operations, validateOnly: false, isReplacement: false }]
  })
  const results = alterations.length === 0 ? [] : await controller.alterAllConfigs(alterations)
  for (const [index, { errorCode, errorMessage }] of results.entries())
    if (errorCode !== 0) fail(alterations[index]?.name ?? '', errorMessage)
  return problems
}
