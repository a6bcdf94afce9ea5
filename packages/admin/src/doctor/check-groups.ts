// `doctor` check: consumer groups that have stopped, or will soon lose unread records to retention.
import { formatCount, formatSeconds, partialNotice, shellArguments } from '../format.ts'
import type { Sample, TimedScrape } from '../monitoring/metrics.ts'
import type { DoctorFacts, GroupFacts } from './facts.ts'
import { type Finding, failed, listed, ok, skipped, warning, withoutMetrics } from './finding.ts'

const CHECK = 'groups'
export const HEADROOM_SECONDS_MIN = 3_600

const STATUSES: Readonly<Record<string, string>> = {
  STOP: 'has stopped committing',
  STALL: 'keeps committing the same offset'
}

export function checkGroups({ admin, brokers }: DoctorFacts): Finding[] {
  const fromApi = admin?.groups?.value
  const now = admin?.metrics.value?.after
  const facts = fromApi ?? (now && factsOfMetrics(now))
  if (!facts) return [withoutMetrics(CHECK)]
  const isLocal = !fromApi && brokers.length > 1
  const found = [
    ...(isLocal
      ? [skipped(CHECK, 'the admin API does not list all groups; only those of its own broker are checked')]
      : []),
    ...checkHeadrooms(facts),
    ...checkStatuses(facts),
    ...checkUnknown(facts)
  ]
  if (found.length > 0) return found
  const count = facts.groups.length
  return [ok(CHECK, count === 0 ? 'none' : `${formatCount(count)}, none has stopped or is about to lose records`)]
}

function checkUnknown({ groups, missingBrokers }: GroupFacts): Finding[] {
  const unknown = groups.filter(({ lag }) => lag === null).map(({ group }) => group)
  const parts = [
    ...partialNotice(missingBrokers),
    ...(unknown.length > 0 ? [`lag is unknown for ${listed(unknown)}`] : [])
  ]
  return parts.length === 0 ? [] : [warning(CHECK, parts.join('; '), 'run `streambus cluster status`')]
}

function checkHeadrooms({ headrooms }: GroupFacts): Finding[] {
  return headrooms
    .filter(({ seconds }) => seconds < HEADROOM_SECONDS_MIN)
    .map(({ group, topic, seconds }) => {
      const wayOut = `speed up its consumers, or increase retention.ms of ${topic}`
      if (seconds <= 0) return failed(CHECK, `${group}: retention is deleting unread records of ${topic}`, wayOut)
      const left = formatSeconds(seconds * 1000)
      return warning(
        CHECK,
        `${group}: retention will delete unread records of ${topic} in ${left} (expected 1 h or more)`,
        wayOut
      )
    })
}

function checkStatuses({ groups }: GroupFacts): Finding[] {
  return groups.flatMap(({ group, lag, status }) => {
    const problem = STATUSES[status ?? '']
    if (problem === undefined) return []
    const found = `${group} ${problem} (${status}) with ${lag === null ? 'an unknown lag' : `a lag of ${formatCount(lag)}`}`
    return [warning(CHECK, found, `check its consumers: streambus group describe ${shellArguments([group])}`)]
  })
}

/** A broker's metrics cover only the groups that it coordinates. The series without a group name is a placeholder. */
function factsOfMetrics({ scrape }: TimedScrape): GroupFacts {
  const samples = (name: string): readonly Sample[] => scrape.get(`streambus_consumer_group_${name}`) ?? []
  const lags = new Map(samples('lag').map(({ labels, value }) => [labels['group'] ?? '', value]))
  const active = samples('status').filter(({ value }) => value === 1)
  const statuses = new Map(active.map(({ labels }) => [labels['group'] ?? '', labels['status']]))
  const names = [...new Set([...lags.keys(), ...statuses.keys()])].filter(group => group !== '')
  return {
    groups: names.map(group => ({ group, lag: lags.get(group) ?? null, status: statuses.get(group) ?? null })),
    headrooms: samples('retention_headroom_seconds').map(({ labels: { group = '', topic = '' }, value }) => {
      return { group, topic, seconds: value }
    }),
    missingBrokers: []
  }
}
