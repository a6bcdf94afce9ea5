// Creates the scheduler of repeating jobs, with its log events and its metric.

import { OccurrenceSender } from '../../coordinator/group/schedules/occurrence-sender.ts'
import type { ScheduleKey } from '../../coordinator/group/schedules/schedule-store.ts'
import { type ScheduleReporter, Scheduler } from '../../coordinator/group/schedules/scheduler.ts'
import { effectiveMinInSync } from '../../metadata/min-in-sync.ts'
import { clientText } from '../../observability/logs/log.ts'
import { bindScheduleLag } from '../../observability/metrics/queues.ts'
import type { BrokerContext } from './context.ts'
import type { Needs } from './running.ts'

export function createScheduler(
  context: BrokerContext,
  needs: Needs<'controller' | 'coordinators' | 'data' | 'peers' | 'settingsOf'>
): Scheduler {
  const { metrics, prng } = context
  const { controller, coordinators, data, peers, settingsOf } = needs
  const { image } = controller
  const log = context.log.named('groups')
  const fieldsOf = ({ groupId, topicId, name }: ScheduleKey): Record<string, string> => {
    return { group: clientText(groupId), topic: image.topicById(topicId)?.name ?? topicId, schedule: clientText(name) }
  }
  const reporter: ScheduleReporter = {
    failed(key, err) {
      log.error('a schedule cannot add its job; retrying', { event: 'schedule_failed', ...fieldsOf(key), err })
    },
    skipped(key, fromMs) {
      const fields = { event: 'schedule_skipped', ...fieldsOf(key), first_skipped: new Date(fromMs).toISOString() }
      log.warn('a schedule skipped occurrences that were too late', fields)
    },
    overlapped(key, occurrencesMs) {
      const first = new Date(occurrencesMs[0] as number).toISOString()
      const fields = { event: 'schedule_overlap', ...fieldsOf(key), first_skipped: first, count: occurrencesMs.length }
      log.info('a schedule skipped occurrences that would overlap another of its jobs', fields)
    },
    rewound(key, byMs) {
      const fields = { event: 'schedule_rewound', ...fieldsOf(key), ahead_ms: byMs }
      log.warn("a schedule was ahead of the clock and may repeat occurrences; check the brokers' clocks", fields)
    }
  }
  const sender = new OccurrenceSender({
    data,
    image,
    prng,
    minInSync: (topic, partition) => effectiveMinInSync(settingsOf(topic).minInsyncReplicas, partition)
  })
  const scheduler = new Scheduler({ runtime: coordinators.groups.runtime, image, clock: peers.clock, sender, reporter })
  bindScheduleLag(metrics, () => scheduler.maxLagMs())
  return scheduler
}
