// Warns of topic configurations that lose data, or reduce durability or availability.
import { counted } from '../format.ts'
import { addedPolicies, dataLossWarnings } from './config-diff.ts'

/** Effective values by configuration name. */
export type EffectiveConfigValues = ReadonlyMap<string, string | null>

/** `before` is null for a new topic, which has no data to lose. */
export function configWarnings(
  before: EffectiveConfigValues | null,
  after: EffectiveConfigValues,
  replicationFactor: number
): string[] {
  const isChanged = (name: string): boolean => before === null || before.get(name) !== after.get(name)
  const warnings = before === null ? [] : topicDataLoss(before, after)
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

const DATA_LOSS_BY_CONFIG = {
  'retention.ms': 'records older than retention.ms will be deleted, whether or not they were consumed',
  'retention.bytes': 'partitions larger than retention.bytes will lose their oldest records',
  'remote.storage.enable': 'records that are only in the object store will be deleted'
}

function topicDataLoss(before: EffectiveConfigValues, after: EffectiveConfigValues): string[] {
  const warnings: string[] = []
  for (const [name, consequence] of Object.entries(DATA_LOSS_BY_CONFIG)) {
    const edit = { name, before: enforcedValue(before, name), value: enforcedValue(after, name) }
    if (dataLossWarnings(edit).length > 0) warnings.push(`Data loss: ${consequence}.`)
  }
  if (addedPolicies(before.get('cleanup.policy') ?? null, after.get('cleanup.policy') ?? '').includes('compact')) {
    warnings.push('Data loss: compaction keeps only the latest record of each key. Records without a key are rejected.')
  }
  return warnings
}

/** Retention is unlimited (−1) unless the cleanup policy includes `delete`. */
function enforcedValue(values: EffectiveConfigValues, name: string): string | null {
  if (!name.startsWith('retention.')) return values.get(name) ?? null
  return values.get('cleanup.policy')?.includes('delete') ? (values.get(name) ?? '-1') : '-1'
}
