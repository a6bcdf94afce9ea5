// Reports clients that have to wait because of their quotas to the metrics.
import type { BrokerMetrics } from '@streambus/metrics'
import type { MetadataImage } from '../metadata/image.ts'
import type { QuotaProbe } from '../security/quota/quotas.ts'

const NAMES = ['produce', 'fetch', 'request', 'controller'] as const

export function bindQuotas(metrics: BrokerMetrics, image: Pick<MetadataImage, 'quotas'>): QuotaProbe {
  const { cells } = metrics
  const times = new Map(NAMES.map(name => [name, cells.quotaThrottle.child(name)]))
  const counts = new Map(NAMES.map(name => [name, cells.quotaThrottled.child(name)]))
  metrics.beforeRender(() => cells.quotas.set(image.quotas.size))
  return {
    throttled(quota, durationMs) {
      times.get(quota)?.observe(durationMs / 1000)
      counts.get(quota)?.add(1)
    }
  }
}
