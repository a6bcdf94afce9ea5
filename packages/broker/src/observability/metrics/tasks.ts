// Counts and logs the failures of periodic tasks.
import type { TaskFailure } from '@streambus/base/scheduling'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Log } from '../logs/log.ts'
import type { RepeatedLines } from '../logs/repeated-lines.ts'

export function bindTaskFailures(
  { cells }: BrokerMetrics,
  log: Log,
  repeated: RepeatedLines
): (failure: TaskFailure) => void {
  // The subsystems of these tasks have one logger and one event for all their bugs.
  const subsystemsByTask = new Map([
    ['diagnosis', { logger: log.named('diagnosis'), event: 'diagnosis_failed' }],
    ['notifier', { logger: log.named('notify'), event: 'notifier_failed' }],
    ['console_history', { logger: log.named('history'), event: 'history_failed' }]
  ])
  return ({ task, error, isFatal }) => {
    cells.taskFailures.child(task).add(1)
    const { logger, event } = subsystemsByTask.get(task) ?? { logger: log, event: 'task_failed' }
    const message = isFatal ? 'a periodic task failed, so the broker exits' : 'a periodic task failed'
    const err = error instanceof Error ? error : new Error(String(error))
    const fields = { event, task, err }
    if (isFatal) logger.error(message, fields)
    else repeated.remind(`task ${task}`, { log: logger, level: 'error', message, fields })
  }
}
