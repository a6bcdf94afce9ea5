// Creates this broker's copy of the cluster's history, and the log that feeds it.
import { randomBytes } from 'node:crypto'
import type { Clock } from '@streambus/base'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import { EventHistory } from '../../cluster-view/history/event-history.ts'
import type { EventDraft } from '../../cluster-view/history/event-writer.ts'
import type { Config } from '../../config/load.ts'
import { withHistoryEvents } from '../../observability/history/log-events.ts'
import type { Log } from '../../observability/logs/log.ts'
import { otherBrokersOf, type RunningSubsystems } from './running.ts'

interface EventHistoryParts {
  readonly events: EventHistory
  readonly addEvent: (draft: EventDraft) => void
  /** The broker's log, some of whose lines are also events. */
  readonly log: Log
}

export function createEventHistory(
  { config, clock, log }: { readonly config: Config; readonly clock: Clock; readonly log: Log },
  { parts }: { readonly parts: () => RunningSubsystems | null },
  tasks: PeriodicTasks
): EventHistoryParts {
  const nodeId = config.values['node.id']
  let hasFailed = false
  const events = new EventHistory({
    nodeId,
    clock,
    tasks,
    // Not from the injected Prng: with a fixed seed, a restarted broker would reuse its event ids.
    incarnation: randomBytes(6).toString('hex'),
    others: otherBrokersOf(parts),
    brokers: () => Array.from(parts()?.controller.image.brokers ?? [], ([id, { isFenced }]) => ({ id, isFenced })),
    onError(err) {
      if (!hasFailed) log.named('history').error('failed to update the history', { event: 'history_failed', err })
      hasFailed = true
    }
  })
  const addEvent = (draft: EventDraft): void => events.writer.add(draft)
  const isActiveController = (): boolean => parts()?.isActiveController() === true
  return { events, addEvent, log: withHistoryEvents(log, { nodeId, isActiveController, add: addEvent }) }
}
