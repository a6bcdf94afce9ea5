// Reports the topics whose records a backup leaves out.
import type { SavedCluster } from '@streambus/backup'
import type { Io } from '../io.ts'

export function excludedTopicsOf(logs: SavedCluster['logs']): string[] {
  return [...new Set(logs.filter(({ isExcluded }) => isExcluded).map(({ topic }) => topic))]
}

export function printExcludedTopics({ stdout }: Io, topics: readonly string[] = []): void {
  if (topics.length === 0) return
  stdout.line(`LEFT OUT: the records of ${topics.join(', ')} (streambus.backup.enable=false)`)
  stdout.line('these topics are restored empty; groups that had not read them to the end follow auto.offset.reset')
}
