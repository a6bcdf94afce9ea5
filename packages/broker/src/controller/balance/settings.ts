// The effective values of the replica balancer's settings.
import type { ConfigValues } from '../../config/schema.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { BALANCING_VERSION, metadataLevelOf } from '../../rpc/table.ts'
import { type ApiError, apiError } from '../command-queue.ts'

export const BALANCE_SWITCH = 'auto.replica.rebalance.enable'

export type BalanceSettings = Pick<
  ConfigValues,
  | typeof BALANCE_SWITCH
  | 'replica.rebalance.bytes.per.second'
  | 'replica.rebalance.interval.ms'
  | 'replica.rebalance.max.moves'
  | 'follower.replication.throttled.rate'
>

export function isBalanceEnabled(image: MetadataImage, settings: BalanceSettings): boolean {
  if (image.protocolVersion < BALANCING_VERSION) return false
  return settings[BALANCE_SWITCH] ?? image.initialVersion >= BALANCING_VERSION
}

/** The bytes per second that a broker may copy for the balancer's moves. */
export function balanceThrottle({ balance }: MetadataImage, settings: BalanceSettings): number {
  const rate = settings['replica.rebalance.bytes.per.second'] * balance.throttleFactor
  return Math.min(rate, settings['follower.replication.throttled.rate'], Number.MAX_SAFE_INTEGER)
}

/** The bytes per second that a broker may copy for all reassignments to it. */
export function reassignmentThrottle(image: MetadataImage, settings: BalanceSettings): number {
  const isBalancing = image.balance.moves.length > 0
  return isBalancing ? balanceThrottle(image, settings) : settings['follower.replication.throttled.rate']
}

/** Why the cluster cannot balance replicas yet, with the remedy; null if it can. */
export function balanceVersionProblem({ protocolVersion }: MetadataImage): string | null {
  if (protocolVersion >= BALANCING_VERSION) return null
  const command = `streambus feature set metadata.version=${metadataLevelOf(BALANCING_VERSION)}`
  return `metadata.version is too low for replica balancing: upgrade all brokers, then run \`${command}\``
}

/** Rejects enabling the balancer in a cluster that would ignore the setting. */
export function balanceSettingError(
  image: MetadataImage,
  changes: ReadonlyMap<string, string | null>
): ApiError | null {
  const problem = changes.get(BALANCE_SWITCH)?.trim().toLowerCase() === 'true' ? balanceVersionProblem(image) : null
  return problem === null ? null : apiError('INVALID_CONFIG', problem)
}

/** A static setting gets only a warning, because the broker must start before the version can be raised. */
export function balanceSettingWarning(image: MetadataImage, settings: BalanceSettings): string | null {
  const problem = settings[BALANCE_SWITCH] === true ? balanceVersionProblem(image) : null
  return problem === null ? null : `${BALANCE_SWITCH} has no effect, because ${problem}`
}
