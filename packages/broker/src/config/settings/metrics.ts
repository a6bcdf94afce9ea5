// Definitions of the settings for metrics, such as how many series one scrape may return.
import { boolean, dynamicSettings, int, pattern } from '../setting.ts'

/** Cardinality limits and SLO thresholds. Series beyond a limit are aggregated under the label `__other__`. */
export const METRICS_SETTINGS = {
  'metrics.enabled': boolean({
    default: true,
    doc: 'Whether metrics are collected. If false, /metrics and the slow request log are disabled.'
  }),
  ...dynamicSettings({
    'metrics.clients.enabled': boolean({
      default: true,
      doc: 'Counts traffic, errors and connections by client id and user, and samples record keys. If false, the broker reports no clients and no findings about them. A change affects the counting of new connections only.'
    }),
    'metrics.clients.max': int({
      default: 100,
      min: 0,
      max: 1_000,
      doc: 'Maximum number of clients (pairs of client id and user) with their own series in /metrics; the busiest are chosen. The rest are aggregated as __other__.'
    }),
    'metrics.groups.max': int({
      default: 500,
      min: 0,
      doc: 'Maximum number of consumer groups with their own series in /metrics; those with the highest lag are chosen. The same number applies separately to share groups. The rest are aggregated as __other__.'
    }),
    'metrics.topics.max': int({
      default: 500,
      min: 0,
      doc: 'Maximum number of topics with their own series in /metrics; the first to receive records are chosen. The rest are aggregated as __other__. Internal topics have no series of their own.'
    }),
    'metrics.topics.include': pattern({
      default: '.*',
      doc: 'Regular expression for the topics that may have their own series in /metrics. It must match the whole name.'
    }),
    'metrics.topics.exclude': pattern({
      default: '',
      doc: 'Regular expression for the topics that are excluded even if metrics.topics.include matches. Empty: none.'
    }),
    'metrics.series.max': int({
      default: 20_000,
      min: 0,
      doc: 'Series count in /metrics above which per-partition series and the per-topic series of consumer groups are omitted.'
    }),
    'metrics.unused.series.enable': boolean({
      default: false,
      doc: 'Whether /metrics includes, at zero, the series of Kafka APIs and histogram labels that have not been used since the broker started.'
    }),
    'metrics.cache.ms': int({
      default: 1_000,
      min: 0,
      max: 60_000,
      doc: 'How long a /metrics response is cached. 0: no caching.'
    }),
    'metrics.compat.enable': boolean({
      default: true,
      doc: 'Whether /metrics includes the metric names that third-party dashboards expect, such as go_gc_duration_seconds.'
    }),
    'metrics.kafka.exporter.enable': boolean({
      default: false,
      doc: "Whether the active controller's /metrics includes kafka_exporter's series for the whole cluster. Set it on all brokers."
    }),
    'slow.request.ms': int({
      default: 1_000,
      min: 0,
      doc: 'Threshold of the slow request log. Intentional waits (a long poll, joining a group) do not count.'
    }),
    'slo.produce.latency.ms': int({
      default: 100,
      min: 1,
      doc: 'Latency threshold of the produce SLO: a request that completes within this time counts as good.'
    }),
    'slo.fetch.latency.ms': int({
      default: 100,
      min: 1,
      doc: 'Latency threshold of the fetch SLO: a fetch that completes within this time, excluding its long poll, counts as good.'
    })
  })
} as const
