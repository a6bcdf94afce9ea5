// Sets the replication throttle for reassignments.
import type { ClusterClient } from '@streambus/wire-client'
import { alterConfigs, DELETE, ResourceType, SET } from '../config-resource.ts'
import type { Call } from '../io.ts'
import { formatBytes } from '../output/format.ts'
import { UsageError } from '../usage-error.ts'

const SETTING = 'follower.replication.throttled.rate'
const UNITS: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9 }

/** `text`: bytes per second, such as 20MB, or `none`. Throws UsageError. */
export async function setMoveRate({ io }: Pick<Call, 'io'>, cluster: ClusterClient, text: string): Promise<void> {
  const rate = parseRate(text)
  const value = rate === null ? null : String(rate)
  const changes = [{ name: SETTING, value, operation: rate === null ? DELETE : SET } as const]
  await alterConfigs(cluster, { resource: { type: ResourceType.broker, name: '' }, changes, validateOnly: false })
  const said =
    rate === null ? 'removed' : `set to ${formatBytes(rate)} per second per broker; --throttle none removes it`
  io.stderr.line(`replication throttle ${said}`)
}

/** Null: no limit. */
export function parseRate(text: string): number | null {
  if (text === 'none') return null
  const [, digits = '', unit = ''] = /^(\d+(?:\.\d+)?)\s*([kmg]?)b?(?:\/s)?$/i.exec(text.trim()) ?? []
  const rate = Math.round(Number(digits) * (UNITS[unit.toLowerCase()] ?? 1))
  if (digits !== '' && rate > 0) return rate
  throw new UsageError(`--throttle is '${text}'; expected bytes per second, such as 20MB, or none`)
}
