// Handles UpdateFeatures v0–2: raises or lowers the level of a feature for the whole cluster, while it runs. v1:
// validate_only and the upgrade type. v2: no per-feature results.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, type UpdateFeaturesRequest, updateFeaturesApi } from '@streambus/protocol'
import type { ApiError, Commands, ConfigAlteration } from '../controller/controller.ts'
import { metadataLevelOf, SHARE_GROUP_VERSION } from '../rpc/table.ts'
import { FEATURES, levelOf, METADATA_FEATURE, SHARE_FEATURE, TRANSACTION_FEATURE, type Versions } from './features.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

type Update = UpdateFeaturesRequest['featureUpdates'][number]

const UPGRADE_TYPE = 1
const DOWNGRADE_TYPES: ReadonlySet<number> = new Set([2, 3])
const SUCCESS: ApiError = { errorCode: Errors.NONE.code, errorMessage: '' }

type UpdateFeaturesServices = Services<'controller' | 'cluster' | 'versions'>

export function updateFeaturesHandler(services: UpdateFeaturesServices): HandlerOf<typeof updateFeaturesApi> {
  return handler(updateFeaturesApi, async ({ featureUpdates, validateOnly }, { access }) => {
    if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) {
      return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, errorMessage: null, results: [] }
    }
    const { errorCode, errorMessage } =
      validateUpdates(featureUpdates, services.versions()) ?? (await update(services, featureUpdates, validateOnly))
    const isSuccess = errorCode === Errors.NONE.code
    return {
      errorCode,
      errorMessage: isSuccess ? warningOf(featureUpdates) : errorMessage,
      results: isSuccess ? featureUpdates.map(({ feature }) => ({ feature, errorCode, errorMessage: null })) : []
    }
  })
}

/** The message of a successful response, which `streambus feature set` prints. */
function warningOf(updates: readonly Update[]): string | null {
  if (!updates.some(({ feature, maxVersionLevel }) => feature === SHARE_FEATURE.name && maxVersionLevel === 1))
    return null
  return `${SHARE_FEATURE.name}=1 has no effect: the level is ${SHARE_FEATURE.maxVersion}, and dead-letter topics stay enabled`
}

/** Applies the updates. metadata.version is applied first, because the controller may reject that update. */
async function update(
  { controller, cluster, versions }: UpdateFeaturesServices,
  updates: readonly Update[],
  validateOnly: boolean
): Promise<ApiError> {
  const level = requestedMetadataLevel(updates)
  if (level !== undefined && level !== levelOf(METADATA_FEATURE, versions())) {
    const result = await cluster.raiseVersion({ version: level - METADATA_FEATURE.minVersion, validateOnly })
    if (result.errorCode !== Errors.NONE.code) return { ...result, errorCode: updateErrorOf(result.errorCode) }
  }
  return updateTransactions(controller, updates, validateOnly)
}

function requestedMetadataLevel(updates: readonly Update[]): number | undefined {
  return updates.findLast(({ feature }) => feature === METADATA_FEATURE.name)?.maxVersionLevel
}

/** Clients would take UNSUPPORTED_VERSION to mean that their request version is unsupported. */
function updateErrorOf(errorCode: number): number {
  return errorCode === Errors.UNSUPPORTED_VERSION.code ? Errors.INVALID_UPDATE_VERSION.code : errorCode
}

/** Stores the level as a cluster-wide setting, and deletes the per-broker overrides, which would contradict it. */
async function updateTransactions(
  controller: Pick<Commands, 'image' | 'alterAllConfigs'>,
  updates: readonly Update[],
  validateOnly: boolean
): Promise<ApiError> {
  const { name: setting } = TRANSACTION_FEATURE
  const featureUpdate = updates.findLast(({ feature }) => feature === setting)
  if (featureUpdate === undefined) return SUCCESS
  const commonFields = { resource: 'broker', validateOnly, isReplacement: false } as const
  const value = String(featureUpdate.maxVersionLevel)
  const alterations: ConfigAlteration[] = [
    { ...commonFields, name: '', operations: [{ name: setting, do: 'set', value }] },
    ...[...controller.image.brokers.keys()].map(String).map(name => {
      return { ...commonFields, name, operations: [{ name: setting, do: 'delete' } as const] }
    })
  ]
  const outcomes = await controller.alterAllConfigs(alterations)
  return outcomes.find(({ errorCode }) => errorCode !== Errors.NONE.code) ?? SUCCESS
}

function validateUpdates(updates: readonly Update[], versions: Versions): ApiError | null {
  const targetVersion = (requestedMetadataLevel(updates) ?? 0) - METADATA_FEATURE.minVersion
  // The other features are validated against the metadata.version that applies after this request.
  const updatedVersions = { ...versions, protocolVersion: Math.max(versions.protocolVersion, targetVersion) }
  for (const featureUpdate of updates) {
    const problem = problemOf(
      featureUpdate,
      featureUpdate.feature === METADATA_FEATURE.name ? versions : updatedVersions
    )
    if (problem === null) continue
    return { errorCode: Errors.INVALID_UPDATE_VERSION.code, errorMessage: `No feature was changed: ${problem}` }
  }
  return null
}

/** Why the update is invalid by Kafka's rules, or null if it is valid. */
function problemOf(
  { feature: name, maxVersionLevel: level, upgradeType, allowDowngrade }: Update,
  versions: Versions
): string | null {
  const feature = FEATURES.find(each => each.name === name)
  if (feature === undefined) return `${name} is not a feature of this broker`
  const { minVersion, maxVersion } = feature
  const currentLevel = levelOf(feature, versions)
  if (level === currentLevel) return null
  // Earlier releases report the same share group features as level 1, so scripts may still request that level.
  if (feature === SHARE_FEATURE && level === 1 && currentLevel > level) return null
  if (level < minVersion || level > maxVersion) return `${name} ${level} is outside ${minVersion}…${maxVersion}`
  const isDowngrade = allowDowngrade || DOWNGRADE_TYPES.has(upgradeType)
  if (!isDowngrade && upgradeType !== UPGRADE_TYPE) return `the upgrade type ${upgradeType} is not 1, 2 or 3`
  if (level > currentLevel && isDowngrade) return `${name} is ${currentLevel}: ${level} would not be a downgrade`
  if (level < currentLevel && !isDowngrade)
    return `${name} is ${currentLevel}: ${level} must be requested as a downgrade`
  if (feature === METADATA_FEATURE) return level > currentLevel ? null : `${name} cannot be lowered`
  if (feature === SHARE_FEATURE && level > currentLevel) {
    const requiredLevel = metadataLevelOf(SHARE_GROUP_VERSION)
    const command = `streambus feature set metadata.version=${requiredLevel}`
    return `${name} follows metadata.version: upgrade all brokers, then run \`${command}\``
  }
  return feature === TRANSACTION_FEATURE ? null : `${name} cannot be changed`
}
