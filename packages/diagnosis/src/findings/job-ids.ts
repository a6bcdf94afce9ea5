// Findings about the limits on job ids, at which `add` rejects jobs with new ids.
import { aboutBroker, finding, type Observation } from './finding.ts'

/** At a steady rate of new ids, the warning comes with a quarter of the time to the limit left. */
const WARNING_RATIO = 0.75
const SHORTER_WINDOW =
  'A shorter deduplicationWindow (streambus.job.id.window.ms) helps too, but a job that is added again after it runs twice.'

export interface JobIdUsage {
  /** Null for the limit of the broker. */
  readonly partition: { readonly topic: string; readonly index: number } | null
  readonly count: number
  readonly countMax: number
}

/** One finding for the broker's limit, and one per topic for its fullest partition on that broker. */
export function jobIdFindings(brokerId: number, usages: readonly JobIdUsage[]): Observation[] {
  const nearLimit = usages.filter(({ count, countMax }) => count >= WARNING_RATIO * countMax)
  const byTopic = Map.groupBy(nearLimit, ({ partition }) => partition?.topic)
  return Array.from(byTopic.values(), group => {
    const { partition, count, countMax } = group.reduce((fullest, each) =>
      each.count > fullest.count ? each : fullest
    )
    const isFull = count >= countMax
    const state = isFull ? 'has reached its limit of job ids' : 'is near its limit of job ids'
    const amount = `has ${count} of at most ${countMax} job ids. At the limit, jobs with new ids are rejected.`
    const common = { cause: 'job-id-limit', severity: isFull ? 'critical' : 'warning' } as const
    if (partition === null) {
      const next = `Raise job.id.count.max if the broker has 64 bytes of memory per id. ${SHORTER_WINDOW}`
      const title = `Broker ${brokerId} ${state}`
      return finding({ ...common, ...aboutBroker(brokerId), title, evidence: [`It ${amount}`], next })
    }
    return finding({
      ...common,
      subject: { kind: 'topic', name: partition.topic },
      topics: [partition.topic],
      title: `A partition of ${partition.topic} ${state}`,
      evidence: [`Partition ${partition.index} ${amount}`],
      next: `Raise the topic's streambus.job.id.count.max. ${SHORTER_WINDOW}`
    })
  })
}
