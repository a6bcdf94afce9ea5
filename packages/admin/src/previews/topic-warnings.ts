// Warns of topic configurations that lose data, or reduce durability or availability.
import { counted } from '../format.ts'

/** Effective values by configuration name. */
export type EffectiveConfigValues = ReadonlyMap<string, string | null>

/** `before` is null for a new topic, which has no data to lose. */
export function configWarnings(
  before: EffectiveConfigValues | null,
  after: EffectiveConfigValues,
  replicationFactor: number
): string[] {
  const isChanged = (name: string): boolean => before === null || before.get(name) !== after.get(name)
  const warnings = before === null ? [] : dataLossWarnings(before, after)
  const minIsr = Number(after.get('min.insync.replicas') ?? Number.NaN)
  if (isChanged('min.insync.replicas') && replicationFactor > 1) {
    const previousMinIsr =
      before === null ? Math.min(2, replicationFactor - 1) : Number(before.get('min.insync.replicas'))
    if (minIsr >= replicationFactor) warnings.push(minIsrWarning(minIsr, replicationFactor))
    else if (minIsr < previousMinIsr) {
      warnings.push(`Reduced durability: a write with acks=all may be stored on only ${counted(minIsr, 'replica')}.`)
    }
  }
  if (isChanged('unclean.leader.election.enable') && after.get('unclean.leader.election.enable') === 'true') {
    warnings.push('Reduced durability: an unclean leader election can lose acknowledged records.')
  }
  if (isChanged('flush.policy') && after.get('flush.policy') === 'os') {
    warnings.push('Reduced durability: writes are acknowledged before fsync, so a power loss can lose them.')
  }
  return warnings
}

export function minIsrWarning(minIsr: number, replicationFactor: number): string {
  const setup = `min.insync.replicas=${minIsr} and replication factor ${replicationFactor}`
  return `Reduced availability: with ${setup}, writes with acks=all fail while any replica is down.`
}

function dataLossWarnings(before: EffectiveConfigValues, after: EffectiveConfigValues): string[] {
  const hasPolicy = (values: EffectiveConfigValues, policy: string): boolean =>
    values.get('cleanup.policy')?.includes(policy) === true
  const limit = (values: EffectiveConfigValues, name: string): number => {
    const value = Number(values.get(name) ?? -1)
    return value < 0 || !hasPolicy(values, 'delete') ? Number.POSITIVE_INFINITY : value
  }
  const warnings: string[] = []
  if (limit(after, 'retention.ms') < limit(before, 'retention.ms')) {
    warnings.push('Data loss: records older than retention.ms will be deleted, whether or not they were consumed.')
  }
  if (limit(after, 'retention.bytes') < limit(before, 'retention.bytes')) {
    warnings.push('Data loss: partitions larger than retention.bytes will lose their oldest records.')
  }
  if (before.get('remote.storage.enable') === 'true' && after.get('remote.storage.enable') !== 'true') {
    warnings.push('Data loss: records that are only in the object store will be deleted.')
  }
  if (hasPolicy(after, 'compact') && !hasPolicy(before, 'compact')) {
    warnings.push('Data loss: compaction keeps only the latest record of each key. Records without a key are rejected.')
  }
  return warnings
}
