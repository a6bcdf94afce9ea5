// Periodic tasks for unit tests: every failure of a task is thrown, so that it fails the test.
import type { Clock } from '@streambus/base'
import { PeriodicTasks } from '@streambus/base/scheduling'

export function strictTasks(clock: Clock): PeriodicTasks {
  return new PeriodicTasks({
    clock,
    onFailure({ error }) {
      throw error
    }
  })
}
